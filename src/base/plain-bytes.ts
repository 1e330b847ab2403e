/** Drops the `Buffer` class without copying. `Buffer.slice` shares memory, which the pure modules do not expect. */
export function plain(bytes: Uint8Array): Uint8Array {
  return bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
