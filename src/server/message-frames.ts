/** A gRPC message starts with a compression flag and a 32-bit length. */
const PREFIX_BYTES = 5;

/** Finds the boundaries of gRPC messages in the bytes of a stream, without keeping the bytes. */
export class MessageFrames {
  readonly #began: (length: number) => void;
  readonly #completed: () => void;
  #prefixRead = 0;
  #remaining = 0;

  /** `began` is called with the length that a message announces, and `completed` after its last byte. */
  constructor(began: (length: number) => void, completed: () => void) {
    this.#began = began;
    this.#completed = completed;
  }

  /** Takes the next bytes of the stream. */
  write(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.#prefixRead < PREFIX_BYTES) {
        if (this.#prefixRead > 0) this.#remaining = this.#remaining * 256 + chunk.readUInt8(at);
        at++;
        if (++this.#prefixRead < PREFIX_BYTES) continue;
        this.#began(this.#remaining);
      }
      const taken = Math.min(this.#remaining, chunk.length - at);
      at += taken;
      this.#remaining -= taken;
      if (this.#remaining > 0) return;
      this.#prefixRead = 0;
      this.#completed();
    }
  }
}
