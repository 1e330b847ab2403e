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
