/** Helpers that drive the lease state machine. They count revisions and fill in default fields. */
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import { type Numbering, type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { apply } from '../../../src/core/lease/apply.js';
import type { Command, CommandOf } from '../../../src/core/lease/commands.js';
import type { LeaseKey } from '../../../src/base/generated/internal.js';
import { createState } from '../../../src/core/lease/load.js';
import { takeChanges } from '../../../src/core/lease/records.js';
import { type State, summaryOf } from '../../../src/core/lease/state.js';
import type {
  Applied,
  CoolDown,
  Schedule,
  Semaphore,
  FinishedRequest,
  Lease,
  RecordKey,
  Result,
  StateChanges,
  StateLimits,
  StateRecord,
  StateSummary,
  Waiter,
} from '../../../src/core/lease/types.js';

export const BASE = 1_796_000_000_000_000 as Revision;
export const NUMBERING: Numbering = { base: BASE, start: 0 };
/** The default terms of {@link acquire}. */
export const ASKED = { ttlMs: 15_000, holder: 'worker', coolDownMs: 0, slots: 1 } as const;
/** The leader's wall clock in commands that may free a domain. */
export const FREED_AT = 1_796_000_000_456;
/** The effects of an entry that changed nothing. */
export const NOTHING: Omit<Applied, 'result'> = {
  granted: [],
  ended: [],
  queued: undefined,
  left: [],
  closed: [],
  opened: [],
};

/** The revision `offset` entries after the base. */
export function rev(offset: number): Revision {
  return (BASE + offset) as Revision;
}

export function domain(name: string): Domain {
  return name as Domain;
}

/** The request id with this number. */
export function id(number: number): RequestId {
  return `00000000-0000-4000-8000-${number.toString(16).padStart(12, '0')}` as RequestId;
}

export interface SummaryOptions {
  readonly keep?: number;
  readonly grantsFrozen?: boolean;
  readonly forgotten?: Revision;
  readonly limits?: Partial<StateLimits>;
}

export function summary({
  keep = 1_000,
  grantsFrozen = false,
  forgotten = ZERO_REVISION,
  limits,
}: SummaryOptions = {}): StateSummary {
  return { forgotten, grantsFrozen, limits: { ...STATE_LIMITS, finishedRequests: keep, ...limits } };
}

/** An empty state at the start of an incarnation. */
export function emptyState(more: SummaryOptions = {}): State {
  return createState(summary(more), NUMBERING, BASE, []);
}

/** Applies `command` as the next entry. */
export function next(state: State, command: Command | undefined, term = 1): Applied {
  return apply(state, { revision: (state.revision + 1) as Revision, term }, command);
}

/** The result of `command` as the next entry. */
export function resultOf(state: State, command: Command | undefined, term = 1): Result {
  return next(state, command, term).result;
}

export type AcquireCommand = CommandOf<'acquire'>;

/** An Acquire of `name` with the id numbered `request`, by a client that has just asked for the revision. */
export function acquire(
  state: State,
  name: string,
  request: number,
  more: Partial<AcquireCommand> = {},
): AcquireCommand {
  return {
    type: 'acquire',
    domain: domain(name),
    requestId: id(request),
    ...ASKED,
    waitMs: 0,
    metadata: [],
    seenRevision: state.revision,
    atUnixMs: 1_796_000_000_123,
    owner: '',
    principal: 'client',
    ...more,
  };
}

/** Grants `name` to a request and returns the lease; throws when it is not granted. */
export function granted(state: State, name: string, request: number, more: Partial<AcquireCommand> = {}): Lease {
  const result = resultOf(state, acquire(state, name, request, more));
  if (result.type !== 'granted') throw new Error(`${name} was not granted: ${JSON.stringify(result)}`);
  return result.lease;
}

/** Queues a request for `name` and returns the waiter; throws when it is not queued. */
export function queued(state: State, name: string, request: number, more: Partial<AcquireCommand> = {}): Waiter {
  const result = resultOf(state, acquire(state, name, request, { waitMs: 60_000, ...more }));
  if (result.type !== 'queued') throw new Error(`${name} was not queued: ${JSON.stringify(result)}`);
  return result.waiter;
}

/** The skip list and timestamp of a command that may free a domain. `skippedWaiters` holds request numbers. */
function freeing(skippedWaiters: readonly number[]): {
  readonly skippedWaiters: readonly RequestId[];
  readonly atUnixMs: number;
} {
  return { skippedWaiters: skippedWaiters.map(id), atUnixMs: FREED_AT };
}

export function release({ domain: of, token }: LeaseKey, owner = '', skippedWaiters: readonly number[] = []): Command {
  return { type: 'release', domain: of, token, owner, ...freeing(skippedWaiters) };
}

export function withdraw(name: string, request: number, owner = '', skippedWaiters: readonly number[] = []): Command {
  return { type: 'withdraw', domain: domain(name), requestId: id(request), owner, ...freeing(skippedWaiters) };
}

export function forceRelease({ domain: of, token }: LeaseKey, skippedWaiters: readonly number[] = []): Command {
  return { type: 'forceRelease', domain: of, token, by: 'ann', note: 'stuck', ...freeing(skippedWaiters) };
}

export function expire(
  leases: readonly Pick<Lease, 'domain' | 'token' | 'version'>[],
  term = 1,
  skippedWaiters: readonly number[] = [],
): Command {
  const { atUnixMs, skippedWaiters: passed } = freeing(skippedWaiters);
  const ends = leases.map(({ domain: of, token, version }) => ({ domain: of, token, version, skippedWaiters: passed }));
  return { type: 'expire', term, leases: ends, atUnixMs };
}

export function endWait(requests: readonly number[], term = 1, skippedWaiters: readonly number[] = []): Command {
  const { atUnixMs, skippedWaiters: passed } = freeing(skippedWaiters);
  const waits = requests.map((request) => ({ requestId: id(request), skippedWaiters: passed }));
  return { type: 'endWait', term, waits, atUnixMs };
}

export function endCoolDown(
  closed: readonly Pick<CoolDown, 'domain' | 'since'>[],
  term = 1,
  skippedWaiters: readonly number[] = [],
): Command {
  const { atUnixMs, skippedWaiters: passed } = freeing(skippedWaiters);
  const domains = closed.map(({ domain: of, since }) => ({ domain: of, since, skippedWaiters: passed }));
  return { type: 'endCoolDown', term, domains, atUnixMs };
}

export const END_FREEZE: Command = { type: 'endFreeze', term: 1 };

/** Grants and releases `count` requests of other domains, numbered from `first`, to evict older requests. */
export function others(state: State, count: number, first: number): void {
  for (let i = 0; i < count; i++) next(state, release(granted(state, `other/${i}`, first + i)));
}

/** The contents of a state, sorted, for comparison with a model. */
export interface Contents {
  readonly leases: Lease[];
  readonly waiters: Waiter[];
  readonly coolDowns: CoolDown[];
  readonly semaphore: Semaphore[];
  readonly schedules: Schedule[];
  readonly finished: FinishedRequest[];
}

/** The contents of records. */
export function contents(records: Iterable<StateRecord>): Contents {
  const found: Contents = { leases: [], waiters: [], coolDowns: [], semaphore: [], schedules: [], finished: [] };
  for (const record of records) {
    switch (record.type) {
      case 'domain':
        found.leases.push(record.lease);
        break;
      case 'waiter':
        found.waiters.push(record.waiter);
        break;
      case 'coolDown':
        found.coolDowns.push(record.coolDown);
        break;
      case 'semaphore':
        found.semaphore.push(record.semaphore);
        break;
      case 'schedule':
        found.schedules.push(record.schedule);
        break;
      case 'finished':
        found.finished.push(...record.requests);
    }
  }
  return inOrder(found);
}

/** Sorts each list by its unique key. */
export function inOrder({ leases, waiters, coolDowns, semaphore, schedules, finished }: Contents): Contents {
  return {
    schedules: schedules.toSorted((left, right) => byText(left.domain, right.domain)),
    leases: leases.toSorted((left, right) => left.token - right.token || byText(left.domain, right.domain)),
    waiters: waiters.toSorted((left, right) => left.queuedAt - right.queuedAt),
    coolDowns: coolDowns.toSorted((left, right) => byText(left.domain, right.domain)),
    semaphore: semaphore.toSorted((left, right) => byText(left.name, right.name)),
    finished: finished.toSorted(
      (left, right) => left.finishedAt - right.finishedAt || byText(left.requestId, right.requestId),
    ),
  };
}

function byText(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}

/** A state table: the records by key, and the meta record of the last snapshot. */
export interface Table {
  readonly records: Map<string, StateRecord>;
  summary: StateSummary;
  revision: Revision;
}

export function createTable(state: State): Table {
  return { records: new Map(), summary: summaryOf(state), revision: state.revision };
}

/** Saves a snapshot of `state` to `table`, as the store does. Throws if it removes a record that does not exist. */
export function saveSnapshot(table: Table, state: State): StateChanges {
  const changes = takeChanges(state);
  for (const key of changes.remove) {
    if (!table.records.delete(keyText(key))) throw new Error(`the snapshot removes the missing record ${keyText(key)}`);
  }
  for (const record of changes.put) table.records.set(keyText(record), record);
  table.summary = changes.summary;
  table.revision = state.revision;
  return changes;
}

/** Loads the state as a restart does, with the records in key order. */
export function load(table: Table): State {
  const sorted = [...table.records].sort(([left], [right]) => byText(left, right)).map(([, record]) => record);
  return createState(table.summary, NUMBERING, table.revision, sorted);
}

export function keyText(key: RecordKey): string {
  switch (key.type) {
    case 'domain':
    case 'coolDown':
    case 'semaphore':
    case 'schedule':
      return `${key.type} ${key.domain}`;
    case 'waiter':
      return `waiter ${key.queuedAt}`;
    case 'finished':
      return `finished ${key.lastRevision}`;
  }
}
