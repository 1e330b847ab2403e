/**
 * The message types of `proto/fencepost/internal/v1`, loaded once at process start. The `.proto` files are the schema.
 * `../peer` and `../record` map the messages to the types of the `raft`, `lease` and `replica` modules.
 */
import protobuf from 'protobufjs';
import { plain } from '../../base/plain-bytes.js';
import { DESCRIPTOR } from '../public/descriptor.js';
import { CorruptBytes } from './corrupt.js';
import { INTERNAL_TYPES } from './internal-types.js';
import { FieldReader } from './reader.js';

/** The format version that this build writes. Readers reject a higher one, which comes from a newer build. */
export const FORMAT = 1;

/** A decoded message whose fields are not yet validated. Read it only through `fields.ts`. */
export type Fields = Readonly<Record<string, unknown>>;

const root = protobuf.Root.fromJSON(DESCRIPTOR);
root.define('fencepost.internal.v1', INTERNAL_TYPES);
root.resolveAll();

/** Looks up an internal message type by its short name. Throws for an unknown name. */
export function messageType(name: string): protobuf.Type {
  return root.lookupType(`fencepost.internal.v1.${name}`);
}

/** Returns an enum's numbers by value name. Throws for an unknown enum. */
export function enumNumbers(name: string): Readonly<Record<string, number>> {
  return root.lookupEnum(`fencepost.internal.v1.${name}`).values;
}

/** Encodes `fields`. Integers must be plain numbers that `numbers.ts` has checked. */
export function encodeFields(type: protobuf.Type, fields: Fields): Uint8Array {
  return plain(type.encode(fields).finish());
}

/** Decodes a message without validating its fields. Throws {@link CorruptBytes}, naming `what`, for malformed bytes. */
export function decodeFields(type: protobuf.Type, bytes: Uint8Array, what: string): Fields {
  try {
    // A decoded message is a plain object with default values on its prototype.
    return type.decode(new FieldReader(plain(bytes))) as unknown as Fields;
  } catch (error) {
    throw new CorruptBytes(what, error instanceof Error ? error.message : 'cannot be read', { cause: error });
  }
}
