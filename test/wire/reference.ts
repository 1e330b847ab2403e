/** The `.proto` files as protobufjs reads them at run time. Its codecs are independent of ours, and validate nothing. */
import { join } from 'node:path';
import protobuf from 'protobufjs';
import { PROTO_DIRECTORY } from '../support/proto-path.js';

const root = new protobuf.Root();
root.resolvePath = (_origin, target) =>
  join(PROTO_DIRECTORY, target.startsWith('google/') ? '../node_modules/protobufjs' : '', target);
root.loadSync(['v1/lease', 'v1/cluster', 'v1/backup', 'internal/v1/monitor'].map((name) => `fencepost/${name}.proto`));

// The internal encoders write default values too, and stored digests depend on that. protobufjs does so in this edition.
const internal = root.lookup('fencepost.internal.v1') as protobuf.Namespace;
for (const type of internal.nestedArray.filter((each) => each instanceof protobuf.Type)) {
  const declaration = { ...type.toJSON(), edition: '2023' };
  internal.remove(type).add(protobuf.Type.fromJSON(type.name, declaration));
}
root.resolveAll();

/** Looks up a public message by its full name, or an internal one by its short name. */
export const messageType = (name: string) =>
  root.lookupType(name.includes('.') ? name : `fencepost.internal.v1.${name}`);

/** Builds a message, even one that our encoders would not write. */
export function made(name: string, fields: object): Buffer {
  const type = messageType(name);
  return Buffer.from(type.encode(type.fromObject(fields)).finish());
}

/** Decodes a message, with default values for absent fields. */
export function fieldsIn(name: string, bytes: Uint8Array) {
  const type = messageType(name);
  return type.toObject(type.decode(Buffer.from(bytes)), { defaults: true, longs: BigInt });
}

const prefixOf = (method: string) => `fencepost.v1.${protobuf.util.ucFirst(method)}`;
export const encodeRequest = (method: string, fields: object) => made(`${prefixOf(method)}Request`, fields);
export const encodeResponse = (method: string, fields: object) => made(`${prefixOf(method)}Response`, fields);
