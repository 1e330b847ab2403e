/** Reads public requests in protobuf's canonical JSON (https://protobuf.dev/programming-guides/json). */
import protojson from 'protobufjs/ext/protojson.js';
import protobuf from 'protobufjs/light.js';
import { SCHEMA } from '../generated/schema.js';
import type { MessageType } from './message.js';

/** The reflected types are built at the first use, because many nodes never get a request in JSON. */
const reflected = new Map<MessageType, protobuf.Type>();
let root: protobuf.Root | undefined;

/**
 * Returns the binary form of a message. Throws an error that names the first invalid field. An unknown field is an
 * error, because ignoring a misspelt option of a lease would give up a protection.
 */
export function bytesFromJson(type: MessageType, json: unknown): Uint8Array {
  root ??= protobuf.Root.fromJSON(JSON.parse(SCHEMA) as protobuf.INamespace);
  const message = reflected.get(type) ?? root.lookupType(type.name);
  reflected.set(type, message);
  return message.encode(protojson.fromJson(message, json)).finish();
}
