/** The deadlines of the leases and of the grant freeze. */
import { StringMap } from '../../../base/collections/string-map.js';
import type { Domain } from '../../../base/ids.js';
import type { Lease } from '../../lease/types.js';
import { createClock, type ExpiryClock, type LeaseTimer } from './clock.js';

/** The state of every member. */
export interface ExpiryState {
  /** The deadline of each lease whose Checkpoint this process applied; see `tracking.ts`. */
  checkpointDeadlines: StringMap<Domain, number>;
  /** When this process applied its first entry. The grant freeze counts from it. */
  firstAppliedAt: number | undefined;
}

export function createState(): ExpiryState {
  return { checkpointDeadlines: new StringMap(), firstAppliedAt: undefined };
}

/** The state of one leader term. */
export interface ExpiryLeaderState {
  readonly clock: ExpiryClock;
  /** The number of leases in this leader's Expire and Checkpoint entries that are not applied yet. */
  leasesInFlight: number;
  /** The leases whose renewals wait for a ClearCheckpoint that is not appended yet. */
  readonly clearsWanted: LeaseTimer[];
  /** Set while leases are checkpointed before a leadership transfer; see `before-transfer.ts`. */
  beforeTransfer:
    | {
        readonly leases: Iterator<Lease>;
        readonly holds: Iterator<Domain>;
        readonly until: number;
        readonly transfers: (() => void)[];
      }
    | undefined;
  /** True once this leader has proposed its EndFreeze. */
  endFreezeProposed: boolean;
}

export function createLeaderState(): ExpiryLeaderState {
  return {
    clock: createClock(),
    leasesInFlight: 0,
    clearsWanted: [],
    beforeTransfer: undefined,
    endFreezeProposed: false,
  };
}
