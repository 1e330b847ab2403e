import { CorruptBytes } from './corrupt.js';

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
