/** The flow control of one direction of a stream. */
export class SendWindow {
  readonly #size: number;
  readonly #drained: () => void;
  #unread = 0;
  #full = false;

  /** `size` counts messages. `drained` is called when a full window has become empty. */
  constructor(size: number, drained: () => void) {
    this.#size = size;
    this.#drained = drained;
  }

  /** Counts a message. Returns false to signal backpressure. */
  sent(): boolean {
    if (++this.#unread >= this.#size) this.#full = true;
    return !this.#full;
  }

  /** The receiver has read a message. */
  readonly read = (): void => {
    if (--this.#unread > 0 || !this.#full) return;
    this.#full = false;
    this.#drained();
  };
}
