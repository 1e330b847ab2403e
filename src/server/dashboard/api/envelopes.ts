/** The framing of a Connect stream: a flag byte, a 32-bit big-endian length, and that many bytes of JSON. */

const HEAD_BYTES = 5;
const END_OF_STREAM = 0x02;

/** One decoded envelope. The last one of a stream carries its status. */
export interface Envelope {
  readonly last: boolean;
  readonly json: unknown;
}

/** Returns the envelope of a request. */
export function encodeEnvelope(message: object): Uint8Array<ArrayBuffer> {
  const json = new TextEncoder().encode(JSON.stringify(message));
  const bytes = new Uint8Array(HEAD_BYTES + json.length);
  new DataView(bytes.buffer).setUint32(1, json.length);
  bytes.set(json, HEAD_BYTES);
  return bytes;
}

/** Reassembles envelopes from chunks of any size. */
export class EnvelopeReader {
  #rest = new Uint8Array(0);

  /** Adds a chunk and yields the complete envelopes. Each is parsed on demand, so a reader that stops saves the work. */
  *read(chunk: Uint8Array): Generator<Envelope> {
    const bytes = new Uint8Array(this.#rest.length + chunk.length);
    bytes.set(this.#rest);
    bytes.set(chunk, this.#rest.length);
    this.#rest = bytes;
    while (this.#rest.length >= HEAD_BYTES) {
      const head = new DataView(this.#rest.buffer, this.#rest.byteOffset);
      const end = HEAD_BYTES + head.getUint32(1);
      if (this.#rest.length < end) return;
      const text = new TextDecoder().decode(this.#rest.subarray(HEAD_BYTES, end));
      this.#rest = this.#rest.subarray(end);
      yield { last: (head.getUint8(0) & END_OF_STREAM) !== 0, json: JSON.parse(text) };
    }
  }
}
