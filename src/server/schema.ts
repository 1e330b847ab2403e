import { DESCRIPTOR_SET_BASE64, STANDARD_SET_BASE64 } from './descriptor-set.js';

/** Returns the `FileDescriptorSet` of the public API, the health service and the error details. */
export function servedDescriptors(): Buffer {
  // The concatenation of two encoded messages is their union.
  return Buffer.concat([DESCRIPTOR_SET_BASE64, STANDARD_SET_BASE64].map((set) => Buffer.from(set, 'base64')));
}
