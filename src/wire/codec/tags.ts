/** The protobuf wire types that Fencepost's messages use. */
export const VARINT = 0;
export const LENGTH_DELIMITED = 2;

/** The highest value of a `uint32` field. */
export const MAX_UINT32 = 0xffff_ffff;

/** Returns the tag that precedes a field. It takes one byte for field numbers up to 15. */
export function tagOf(field: number, wireType: number): number {
  return (field << 3) | wireType;
}
