/** The replica's metrics hooks. They are direct calls and not effects, so they cost nothing when there is no meter. */
import type { Command } from '../lease/commands.js';
import type { Applied } from '../lease/types.js';

/** Receives measurements. A method must neither throw nor call the replica. Durations are monotonic milliseconds. */
export interface Meter {
  /** A log write became durable `ms` after it was submitted to the store. */
  written(ms: number): void;
  /** This member applied the entry at `index`. The state is that of exactly this index until the method returns. */
  applied(index: number, applied: Applied, command: Command | undefined): void;
  /** This leader appended a command. */
  proposed(): void;
  /** This leader rejected a client's command because of overload. */
  rejected(): void;
  /** This leader applied a command `ms` after it appended it. */
  committed(ms: number, applied: Applied): void;
  /** This leader expired a lease `lateMs` after its deadline. */
  expired(lateMs: number): void;
  /** This leader suspected a holder, saw that a suspect may be alive, or expired a lease after its crash grace. */
  lifeline(event: 'suspected' | 'pardoned' | 'expired'): void;
  /** A majority confirmed a ReadIndex round of this leader. */
  confirmed(): void;
}
