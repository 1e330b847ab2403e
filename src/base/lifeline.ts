/** The calls and limits of lifelines. `docs/internals/lifelines.md` has the design. */
import type { RequestId } from './ids.js';

export const MIN_CRASH_GRACE_MS = 1_000;
export const MAX_CRASH_GRACE_MS = 600_000;
export const MAX_ROUTE_BYTES = 255;
/** A node tries for this long to tell a leader of a close. */
export const LIFELINE_REPORT_MS = 5_000;

/** What an expiry after a crash grace records. Both texts are part of the replicated state, and must never change. */
export const CRASH_END = {
  by: 'lifeline',
  note: "the holder's connection was closed for longer than its crash grace",
} as const;

/** One step of a lifeline. A client's request is `opened`, and its node makes the other two calls. */
export interface LifelineCall {
  readonly type: 'lifeline';
  readonly step: 'opened' | 'witness' | 'closed';
  readonly id: RequestId;
  readonly number: number;
  readonly route: string;
  readonly resumed: boolean;
}

/** The leader has recorded the step. A `witness` call ends only with an error. */
export interface LifelineAnswer {
  readonly type: 'lifeline';
}

/** `LifelineState` in `lease.proto` describes the values. */
export type LifelineState = 'unspecified' | 'open' | 'missing' | 'pardoned' | 'unwitnessed' | 'expiring';

/** Why a lease with a crash grace has not ended. */
export interface LifelineStatus {
  readonly state: LifelineState;
  readonly crashGraceMs: number;
  /** 0 if the leader has seen no close. */
  readonly closedAtUnixMs: number;
  readonly explanation: string;
}

/** Identifies a lifeline. With the owner in it, another principal's stream with the same id is another lifeline. */
export function lifelineKey(id: RequestId, owner: string): string {
  return id + owner;
}
