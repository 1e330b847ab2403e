/**
 * Counts the elements of a request before it is decoded. An empty element takes two bytes on the wire, so a request of
 * 1 MiB could otherwise make the decoder build half a million objects.
 */
import protobuf from 'protobufjs';
import { MAX_METADATA_BYTES, MAX_PREFIX_QUOTAS, MAX_RENEW_LEASES } from '../../base/limits.js';
import { PREFIX_COUNT_RULE } from '../../base/shared-limits.js';
import { LENGTH_DELIMITED } from '../codec/tags.js';

interface ListLimit {
  readonly max: number;
  readonly problem: (count: number) => string;
}

/** The limit on each request's repeated or map field. A test checks that every such field is here, one per message. */
export const LIST_LIMITS: Readonly<Record<string, ListLimit>> = {
  RenewRequest: {
    max: MAX_RENEW_LEASES,
    problem: (count) => `leases has ${count} elements; it must have 1 to ${MAX_RENEW_LEASES}`,
  },
  // Keys are distinct, so valid metadata has fewer entries than bytes.
  AcquireRequest: {
    max: MAX_METADATA_BYTES,
    problem: (count) =>
      `metadata has ${count} entries; at most ${MAX_METADATA_BYTES} bytes of keys and values are allowed`,
  },
  PrefixQuotas: {
    max: MAX_PREFIX_QUOTAS,
    problem: (count) => `prefix_quotas.quotas ${PREFIX_COUNT_RULE}, not ${count}`,
  },
};

/** The smallest valid element is a metadata entry with a key of one byte. */
const MIN_ELEMENT_BYTES = 5;
/** Up to this many elements are decoded however small they are, so that the errors can name their fields. */
const FREE_ELEMENTS = 8_192;

/** The result of counting a message's elements. */
export interface ElementCount {
  /** Nested messages and map entries at every depth. */
  elements: number;
  /** Describes the first list that is too long. */
  problem: string | undefined;
}

/** Counts the message of `type` that ends at `end`, and moves the reader there. Throws for malformed bytes. */
export function countElements(type: protobuf.Type, reader: protobuf.Reader, end: number): ElementCount {
  const count: ElementCount = { elements: 0, problem: undefined };
  walk(shapeOf(type), reader, end, count);
  return count;
}

/** Returns an error message if `elements` valid elements cannot fit into `bytes` bytes, and otherwise undefined. */
export function densityProblem(elements: number, bytes: number): string | undefined {
  if (elements <= FREE_ELEMENTS + bytes / MIN_ELEMENT_BYTES) return undefined;
  return `the message has ${elements} elements in ${bytes} bytes; most of them are empty`;
}

/** Returns the reason why a message must not be decoded, or undefined if there is none. Throws for malformed bytes. */
export function elementsProblem(type: protobuf.Type, bytes: Uint8Array): string | undefined {
  const { elements, problem } = countElements(type, protobuf.Reader.create(bytes), bytes.length);
  return problem ?? densityProblem(elements, bytes.length);
}

/** A table for skipping a message's fields, by field number. Asking protobufjs for each element would be slow. */
interface Shape {
  readonly fields: readonly (FieldShape | undefined)[];
  readonly limit: ListLimit | undefined;
}
interface FieldShape {
  readonly kind: 'element' | 'string' | 'int64' | 'int32';
  readonly listed: boolean;
  readonly nested: Shape | undefined;
}

const shapes = new Map<protobuf.Type, Shape>();

function shapeOf(type: protobuf.Type): Shape {
  const known = shapes.get(type);
  if (known !== undefined) return known;
  const fields: FieldShape[] = [];
  for (const { id, map, repeated, long, resolvedType, type: name } of type.fieldsArray) {
    const nested = resolvedType instanceof protobuf.Type ? shapeOf(resolvedType) : undefined;
    const scalar = name === 'string' ? 'string' : long ? 'int64' : 'int32';
    fields[id] = { kind: map || nested !== undefined ? 'element' : scalar, listed: map || repeated, nested };
  }
  const shape = { fields, limit: LIST_LIMITS[type.name] };
  shapes.set(type, shape);
  return shape;
}

function walk({ fields, limit }: Shape, reader: protobuf.Reader, end: number, count: ElementCount): void {
  let listed = 0;
  while (reader.pos < end) {
    const tag = reader.uint32();
    const field = fields[tag >>> 3];
    // The decoder reads a known field by its declared type and ignores the wire type in the tag. So must this walk.
    if (field === undefined) reader.skipType(tag & 7);
    else if (field.kind === 'element') {
      count.elements++;
      if (field.listed) listed++;
      const length = reader.uint32();
      if (field.nested === undefined || length === 0) reader.pos += length;
      else walk(field.nested, reader, reader.pos + length, count);
    } else if (field.kind === 'string') reader.skipType(LENGTH_DELIMITED);
    else if (field.kind === 'int64') reader.int64();
    else reader.uint32();
  }
  if (reader.pos !== end) throw new RangeError('a field ends after its message');
  if (limit !== undefined && listed > limit.max) count.problem ??= limit.problem(listed);
}
