/** The manifest of a fixture says what a later build must find in it. Fixtures are frozen, so fields are only added. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readCompressed } from './compressed.js';
import type { AcquireRequest, Domain, Ended, Status } from './api-client.js';

/** Holds one folder for each format. */
export const FIXTURES = join(import.meta.dirname, 'fixtures');

/** The replicated state, as the public API of one node shows it. */
export interface NodeState extends Pick<Status, 'cluster' | 'incarnation' | 'base' | 'limits' | 'members'> {
  readonly domains: readonly Pick<Domain, 'name' | 'lease' | 'waiters'>[];
}

/** The contents of the three data directories. */
export interface ClusterManifest {
  /** The state in each snapshot. The members are those after the tail, because Raft uses a change once logged. */
  readonly snapshot: {
    readonly revision: string;
    readonly state: NodeState;
    /** From format 12 on: the state hash. It covers what no call shows, such as which semaphores may be forgotten. */
    readonly hash?: string;
  };
  /** The state after the log tail, which ends at `revision`. */
  readonly tail: {
    readonly revision: string;
    readonly state: NodeState;
    /** From format 12 on: a tenure whose outcome is in the tail. */
    readonly failedTenure?: { readonly domain: string; readonly note: string };
  };
  readonly term: string;
  /** The requests whose leases are live, with their tokens. */
  readonly granted: readonly { readonly request: AcquireRequest; readonly token: string }[];
  /** The queued requests, in queue order. All wait for one domain. */
  readonly waiting: readonly AcquireRequest[];
  /** The requests that have ended, and how. */
  readonly ended: readonly { readonly request: AcquireRequest; readonly ended: Ended }[];
  /** The domains that are in a cool-down. */
  readonly coolingDown: readonly string[];
  /** From format 20 on: the schedules, without the fields that depend on the time. */
  readonly schedules?: readonly object[];
  /** A semaphore with exactly one free slot. */
  readonly semaphore: { readonly name: string; readonly slots: number; readonly freeSlot: string };
  /** From format 4 on: all semaphores after the tail. Some were resized, and others deleted. */
  readonly semaphores?: readonly object[];
}

/** A fence that every guard has stored, and the value that was written under it. */
export interface StoredFence {
  readonly domain: string;
  readonly token: string;
  readonly cluster: string;
  readonly incarnation: string;
  readonly value: string;
}

/** The contents of one store of fences. */
export interface StoreManifest {
  /** The layouts that hold the fences. */
  readonly layouts: readonly string[];
  /** The result of the store's `probe`. */
  readonly probe: object;
}

/** The contents of `manifest.json.gz`. */
export interface Manifest {
  readonly format: number;
  /** The commit that wrote the fixture. */
  readonly commit: string;
  readonly cluster: ClusterManifest;
  readonly fences: readonly StoredFence[];
  readonly stores: Readonly<Record<string, StoreManifest>>;
}

/** A committed fixture. */
export interface Fixture extends Manifest {
  readonly folder: string;
}

/** Every committed fixture, oldest first. Throws when there is none, because the tests would then check nothing. */
export function readFixtures(): Fixture[] {
  const names = readdirSync(FIXTURES).filter((name) => /^format-\d+$/.test(name));
  if (names.length === 0) throw new Error(`${FIXTURES} holds no fixture`);
  return names
    .map((name) => {
      const folder = join(FIXTURES, name);
      return { ...(JSON.parse(readCompressed(join(folder, 'manifest.json.gz'))) as Manifest), folder };
    })
    .sort((left, right) => left.format - right.format);
}
