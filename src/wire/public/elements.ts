/**
 * Counts the elements of a request before it is decoded. An empty element takes two bytes on the wire, so a request of
 * 1 MiB could otherwise make the decoder build half a million objects.
 */
import { MAX_METADATA_BYTES, MAX_PREFIX_QUOTAS, MAX_RENEW_LEASES } from '../../base/limits.js';
import { PREFIX_COUNT_RULE } from '../../base/shared-limits.js';
import { decode, type Field, type MessageType } from '../codec/message.js';
import { FieldReader } from '../codec/reader.js';
import type { Unvalidated } from './messages.js';

interface ListLimit {
  readonly max: number;
  readonly problem: (count: number) => string;
}

/** The limit on each request's repeated or map field. A test checks that every such field is here, one per message. */
export const LIST_LIMITS: Readonly<Record<string, ListLimit>> = {
  'fencepost.v1.RenewRequest': {
    max: MAX_RENEW_LEASES,
    problem: (count) => `leases has ${count} elements; it must have 1 to ${MAX_RENEW_LEASES}`,
  },
  // Keys are distinct, so valid metadata has fewer entries than bytes.
  'fencepost.v1.AcquireRequest': {
    max: MAX_METADATA_BYTES,
    problem: (count) =>
      `metadata has ${count} entries; at most ${MAX_METADATA_BYTES} bytes of keys and values are allowed`,
  },
  'fencepost.v1.PrefixQuotas': {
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
  /** The reason why the message must not be decoded. */
  problem: string | undefined;
}

/** Decodes a request, unless it is malformed or has too many elements. Never throws. */
export function decodeRequest<T extends object>(type: MessageType<T>, bytes: Uint8Array): Unvalidated<T> {
  try {
    const { problem } = countElements(type, new FieldReader(bytes));
    return problem === undefined ? { message: decode(type, bytes) } : { message: undefined, problem };
  } catch {
    return { message: undefined };
  }
}

/** Counts the message that the reader has entered, and leaves the reader at its start. Throws for malformed bytes. */
export function countElements(type: MessageType, from: FieldReader): ElementCount {
  const count: ElementCount = { elements: 0, problem: undefined };
  const start = from.pos;
  walk(shapeOf(type), from, count);
  from.pos = start;
  count.problem ??= densityProblem(count.elements, from.len - start);
  return count;
}

/** Returns an error message if `elements` valid elements cannot fit into `bytes` bytes, and otherwise undefined. */
export function densityProblem(elements: number, bytes: number): string | undefined {
  if (elements <= FREE_ELEMENTS + bytes / MIN_ELEMENT_BYTES) return undefined;
  return `the message has ${elements} elements in ${bytes} bytes; most of them are empty`;
}

/** A table for skipping a message's fields, by field number. Searching the type for each element would be slow. */
interface Shape {
  readonly fields: readonly (FieldShape | undefined)[];
  readonly limit: ListLimit | undefined;
}
interface FieldShape {
  readonly kind: Field['kind'];
  readonly listed: boolean;
  readonly nested: Shape | undefined;
}

const shapes = new Map<MessageType, Shape>();

function shapeOf(type: MessageType): Shape {
  const known = shapes.get(type);
  if (known !== undefined) return known;
  const fields: FieldShape[] = [];
  for (const field of type.fields) {
    const nested = field.kind === 'message' ? shapeOf(field.type()) : undefined;
    fields[field.id] = { kind: field.kind, listed: field.many !== undefined, nested };
  }
  const shape = { fields, limit: LIST_LIMITS[type.name] };
  shapes.set(type, shape);
  return shape;
}

function walk({ fields, limit }: Shape, from: FieldReader, count: ElementCount): void {
  let listed = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    const field = fields[tag >>> 3];
    if (field === undefined) {
      from.skipType(tag & 7);
      continue;
    }
    if (field.listed) listed++;
    if (field.listed || field.nested !== undefined) count.elements++;
    // The decoder reads a known field by its declared type and ignores the wire type in the tag. So must this walk.
    if (field.nested !== undefined) {
      const outer = from.enter();
      walk(field.nested, from, count);
      from.leave(outer);
    } else if (field.kind === 'string' || field.kind === 'bytes') from.skip(from.uint32());
    else if (field.kind === 'int64') from.skip();
    else from.uint32();
  }
  if (limit !== undefined && listed > limit.max) count.problem ??= limit.problem(listed);
}
