/**
 * Thrown by the internal decoders for bytes that no encoder of this or an older version could have written. The message
 * names the record, the field and the problem. A decoder never returns a partial result.
 */
export class CorruptBytes extends Error {
  override readonly name = 'CorruptBytes';
  /** The record or message that was being decoded, e.g. `command acquire`. */
  readonly what: string;

  constructor(what: string, problem: string, options?: ErrorOptions) {
    super(`${what}: ${problem}`, options);
    this.what = what;
  }
}

/**
 * Thrown for intact bytes that a newer version of Fencepost wrote. A decoder rejects them like any other unreadable
 * input, but they are not damage: the data must be kept, and a newer version must be started.
 */
export class NewerFormat extends CorruptBytes {
  /** `found` is the format version of the bytes, and `supported` is the newest one that this version reads. */
  constructor(what: string, found: number, supported: number) {
    super(what, `has format ${found}, but this version reads up to ${supported}; start a newer version`);
  }
}

/** Throws {@link NewerFormat} if `found` is above `supported`, and {@link CorruptBytes} if it is 0. */
export function checkFormatVersion(what: string, found: number, supported: number): void {
  if (found === 0) throw new CorruptBytes(what, 'has no format version');
  if (found > supported) throw new NewerFormat(what, found, supported);
}
