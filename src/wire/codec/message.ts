/** The types of the codecs in `../generated`, and the functions that run them. */
import { NO_ITEMS } from '../../base/collections/short-list.js';
import { errorMessage } from '../../base/error-message.js';
import { plain } from '../../base/plain-bytes.js';
import { CorruptBytes, NewerFormat } from './corrupt.js';
import { FieldReader } from './reader.js';
import { FieldWriter } from './writer.js';

/** An `int64`. It is a number if that is exact, so that validation can report any value that was sent. */
export type Int64 = number | bigint;

/** An entry of a map. A list of pairs is cheaper than an object, and no key can collide with `Object.prototype`. */
export type Pair<Value> = readonly [key: string, value: Value];

/** A public message to encode. An omitted field has its default value. */
export type Init<T> = T extends string | Int64 | boolean | Uint8Array | undefined
  ? T
  : T extends readonly unknown[]
    ? { readonly [At in keyof T]: Init<T[At]> }
    : { readonly [Name in keyof T]?: Init<T[Name]> | undefined };

/** A message while its decoder builds it. */
export type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

/** Reads and writes the fields of one message. */
export interface Codec<Decoded, Encodable = Decoded> {
  /** `outer` is the result of {@link FieldReader.enter}. Throws for malformed bytes. */
  read(from: FieldReader, outer: number): Decoded;
  write(to: FieldWriter, message: Encodable): void;
}

/** The values of an enum by number, as the program and as the `.proto` file name them. */
export interface EnumType {
  readonly labels: readonly string[];
  readonly names: readonly string[];
}

/** A field of a public message. The kind of a map is that of its values. */
export type Field = {
  readonly id: number;
  /** The name in the program and in JSON. */
  readonly name: string;
  readonly protoName: string;
  readonly many?: 'list' | 'map';
  readonly oneof?: string;
} & (
  | { readonly kind: 'bool' | 'bytes' | 'int32' | 'int64' | 'string' | 'uint32' }
  | { readonly kind: 'enum'; readonly type: EnumType }
  | { readonly kind: 'message'; readonly type: () => MessageType }
);

/** A public message. Its fields are described for the code that treats all messages alike. */
export interface MessageType<T extends object = object> extends Codec<T, Init<T>> {
  /** The full name, such as `fencepost.v1.Lease`. */
  readonly name: string;
  readonly fields: readonly Field[];
}

/** Returns the number of a field, for code that reads or writes a message in parts. */
export function fieldId<T extends object>(type: MessageType<T>, name: keyof T): number {
  return type.fields.find((field) => field.name === name)?.id ?? 0;
}

/** The value of an unset repeated field. Most leases have no metadata, and sharing this list saves an object for each. */
export const EMPTY = NO_ITEMS;
/** The value of an unset `bytes` field. */
export const NO_BYTES: Uint8Array = new Uint8Array(0);

const scratch = new FieldWriter();

/** Encodes a message. Asserts that its numbers are in range. */
export function encode<T>(codec: Codec<unknown, T>, message: NoInfer<T>): Buffer {
  scratch.clear();
  codec.write(scratch, message);
  return scratch.copy();
}

/** Like {@link encode}, for bytes that the core receives. */
export function encodeInternal<T>(codec: Codec<T>, message: NoInfer<T>): Uint8Array {
  return plain(encode(codec, message));
}

/** Returns an encoder for a frequent message. Its results are not copied: they are views into shared buffers. */
export function pooledEncoder(): typeof encodeInternal {
  const writer = new FieldWriter();
  return (codec, message) => {
    writer.clear();
    codec.write(writer, message);
    return writer.take();
  };
}

/** Decodes a public message without validating it. Throws for malformed bytes. */
export function decode<T>(codec: Codec<T, never>, bytes: Uint8Array): T {
  return codec.read(new FieldReader(bytes), bytes.length);
}

/** Decodes and validates an internal message. Throws {@link CorruptBytes}, naming `what`. */
export function decodeInternal<T>(codec: Codec<T>, bytes: Uint8Array, what: string): T {
  try {
    return codec.read(new FieldReader(bytes, what), bytes.length);
  } catch (error) {
    // Garbage can begin like a high format. A newer version would not read it either.
    if (error instanceof NewerFormat && !isMessage(bytes)) throw new CorruptBytes(what, 'is not a protobuf message');
    throw error instanceof CorruptBytes ? error : new CorruptBytes(what, errorMessage(error), { cause: error });
  }
}

function isMessage(bytes: Uint8Array): boolean {
  const from = new FieldReader(bytes);
  try {
    while (from.pos < from.len) from.skipType(from.uint32() & 7);
    return true;
  } catch {
    return false;
  }
}

/** Sorts the decoded entries of a map by key. The last entry of a repeated key wins. */
export function mapOf<Value>(pairs: Pair<Value>[] | undefined): readonly Pair<Value>[] {
  if (pairs === undefined) return EMPTY;
  pairs.sort(([left], [right]) => (left === right ? 0 : left < right ? -1 : 1));
  // The copy drops the list's spare capacity, which a lease would keep.
  return pairs.filter(([key], at) => key !== pairs[at + 1]?.[0]).slice();
}
