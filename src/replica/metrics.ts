/** What a replica tells whoever counts and times. Told in passing, not by effects: without a meter that costs nothing. */
import type { Applied } from '../lease/types.js';

/** Must neither throw nor call the replica. Times are milliseconds of the replica's monotonic clock. */
export interface Meter {
  /** A write to the log is durable, so long after it was handed to the store. */
  written(ms: number): void;
  /** This leader appended a command. */
  proposed(): void;
  /** This leader refused a call's command for overload. */
  refused(): void;
  /** This leader applied a command that it had appended so long before. */
  committed(ms: number, applied: Applied): void;
  /** This leader ended a lease, so long after its deadline. */
  expired(lateMs: number): void;
  /** A majority confirmed that this member leads. */
  confirmed(): void;
}
