import { isDeepStrictEqual } from 'node:util';
import type { Domain } from '../../../../src/base/ids.js';
import { nextInt, type Random } from '../../../../src/base/random.js';
import type { Entry, HardState, LogWrite } from '../../../../src/core/raft/types.js';
import type { Store } from '../../../../src/core/replica/ports.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import {
  C,
  snapshotAt,
  domainRecord,
  entries,
  hard,
  logWrite,
  meta,
  readChunks,
} from '../../../server/storage/fixtures.js';

/** The expected contents of the disk after a job. Immutable. */
interface State {
  readonly hard: HardState;
  /** The position before the first entry, from the Genesis or an installed snapshot. */
  readonly base: { readonly index: number; readonly term: number };
  readonly entries: readonly Entry[];
  readonly applied: number;
  readonly records: ReadonlyMap<string, number>;
  /** Entries below this index may have been compacted. */
  readonly keepFrom: number;
}

const FIRST: State = {
  hard: hard(0),
  base: { index: 0, term: 0 },
  entries: [],
  applied: 0,
  records: new Map(),
  keepFrom: 1,
};

/**
 * Submits random jobs to a store and checks each restart. A restart must find the state after the last reported job, or
 * after a later one.
 */
export class StoreWorkload {
  /** Whether the current process's store has reported a failure. */
  failed = false;
  readonly #random: Random;
  /** The state after each job of the current process. The first element is the state that its start found. */
  #states: State[] = [FIRST];
  /** The job number of each log write, in order. The next field holds the same for snapshots. */
  #writes: number[] = [];
  #snapshots: { readonly index: number; readonly job: number }[] = [];
  /** The number of the last job that the store has reported as durable. */
  #reported = 0;
  #transfer = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Attaches to a newly opened store. Throws unless the store loaded one of the permitted states. */
  started(store: Store): void {
    const { loaded } = store;
    const possible = this.#states.slice(this.#reported);
    const found = possible.findLast((state) => matches(state, loaded));
    if (found === undefined) {
      throw new Error(
        `the store loaded ${JSON.stringify(describeLoaded(loaded))}; expected one of ${JSON.stringify(possible.map(describeState))}`,
      );
    }
    this.#states = [found];
    this.#reported = 0;
    this.#writes = [];
    this.#snapshots = [];
    this.failed = false;
    store.listen({
      written: (seq) => {
        this.#reported = this.#writes[seq - 1] ?? Infinity;
      },
      snapshotWritten: (index) => {
        const snapshot = this.#snapshots.find(
          (candidate) => candidate.index === index && candidate.job > this.#reported,
        );
        this.#reported = snapshot?.job ?? Infinity;
      },
      staged: () => undefined,
      report: () => undefined,
      failed: () => {
        this.failed = true;
      },
    });
  }

  /** Submits a random job. */
  async act(store: Store): Promise<void> {
    switch (nextInt(this.#random, 0, 9)) {
      case 0:
      case 1:
        this.#truncate(store);
        return;
      case 2:
      case 3:
        this.#saveSnapshot(store);
        return;
      case 4:
        await this.#install(store);
        return;
      default:
        this.#append(store);
    }
  }

  get #now(): State {
    return this.#states.at(-1) ?? FIRST;
  }

  #append(store: Store): void {
    const { hard: old } = this.#now;
    const newTerm = nextInt(this.#random, 0, 3) === 0;
    const votes = nextInt(this.#random, 0, 2) === 0;
    const { term } = newTerm ? this.#newTerm() : old;
    const vote = votes ? C : newTerm ? undefined : old.vote;
    this.#write(store, {}, nextInt(this.#random, 0, 4), old.vote !== undefined && !newTerm ? old : hard(term, vote));
  }

  #truncate(store: Store): void {
    const { applied } = this.#now;
    const last = lastOf(this.#now);
    const truncateFrom = Math.max(applied + 1, last - nextInt(this.#random, 0, 6));
    this.#write(
      store,
      { truncateFrom: Math.min(truncateFrom, last + 1) },
      nextInt(this.#random, 0, 3),
      this.#newTerm(),
    );
  }

  #saveSnapshot(store: Store): void {
    const state = this.#now;
    const index = Math.max(state.applied, lastOf(state) - nextInt(this.#random, 0, 4));
    const domain = `d${nextInt(this.#random, 0, 9)}`;
    const records = new Map(state.records);
    const keepFrom = Math.max(state.keepFrom, index - nextInt(this.#random, 0, 6));
    const remove = records.delete(domain) ? [{ type: 'domain' as const, domain: domain as Domain }] : [];
    if (remove.length === 0) records.set(domain, index + 1);
    const put = remove.length === 0 ? [domainRecord(domain, index + 1)] : [];
    this.#snapshots.push({ index, job: this.#states.length });
    this.#states.push({ ...state, applied: index, records, keepFrom });
    store.saveSnapshot(snapshotAt(index, termAt(state, index), { put, remove, keepFrom }));
  }

  /** Installs the member's own durable table at a later index, as if it were a snapshot from another log. */
  async #install(store: Store): Promise<void> {
    const chunks = await readChunks(store.openSnapshot(), 300, ++this.#transfer);
    const source = chunks.flatMap((chunk) => chunk.records);
    const state = this.#now;
    const index = Math.max(state.applied + 1, lastOf(state) + nextInt(this.#random, -4, 3));
    const base = { index, term: state.hard.term };
    for (const chunk of chunks) {
      this.#states.push(state);
      store.stage({ ...chunk, meta: meta(base.index, base.term) });
    }
    const records = new Map<string, number>();
    for (const record of source) if (record.type === 'domain') records.set(record.domain, record.lease.token);
    const installed = { ...state, base, entries: [], applied: base.index, records, keepFrom: base.index + 1 };
    this.#submit(store, installed, [], { install: meta(base.index, base.term) });
    // The store must drop a snapshot that was prepared before the install, because it belongs to the replaced table.
    if (nextInt(this.#random, 0, 2) === 0)
      store.saveSnapshot(snapshotAt(index - 1, 0, { put: [domainRecord('stale', 1)] }));
  }

  #newTerm(): HardState {
    return hard(this.#now.hard.term + 1);
  }

  #write(store: Store, { truncateFrom }: { readonly truncateFrom?: number }, count: number, next: HardState): void {
    const state = this.#now;
    const kept = state.entries.filter((entry) => entry.index < (truncateFrom ?? Infinity));
    const first = (kept.at(-1)?.index ?? state.base.index) + 1;
    const added = entries(first, first + count - 1, next.term);
    this.#submit(store, { ...state, hard: next, entries: [...kept, ...added] }, added, { truncateFrom });
  }

  #submit(store: Store, after: State, added: readonly Entry[], more: Partial<LogWrite>): void {
    this.#writes.push(this.#states.length);
    this.#states.push(after);
    store.write(logWrite(this.#writes.length, after.hard.term, added, { ...more, hard: after.hard }));
  }
}

function lastOf({ base, entries: log }: State): number {
  return log.at(-1)?.index ?? base.index;
}

function termAt({ base, entries: log }: State, index: number): number {
  return log.find((entry) => entry.index === index)?.term ?? base.term;
}

function matches(state: State, loaded: Loaded): boolean {
  const { compactionPoint, snapshot } = loaded;
  const records = [...state.records].sort().map(([domain, token]) => domainRecord(domain, token));
  return (
    isDeepStrictEqual(loaded.hard, state.hard) &&
    compactionPoint.index >= state.base.index &&
    compactionPoint.index <= Math.max(state.base.index, state.keepFrom - 1) &&
    compactionPoint.term === termAt(state, compactionPoint.index) &&
    isDeepStrictEqual(
      loaded.entries,
      state.entries.filter((entry) => entry.index > compactionPoint.index),
    ) &&
    snapshot.index === state.applied &&
    isDeepStrictEqual(loaded.records, records)
  );
}

function describeLoaded({ hard: { term, vote }, compactionPoint, entries: log, snapshot, records }: Loaded): unknown {
  return {
    term,
    vote: vote?.node,
    compactionPoint,
    log: log.map((entry) => `${entry.index}@${entry.term}`).join(' '),
    applied: snapshot.index,
    records: records.map((record) => (record.type === 'domain' ? record.domain : record.type)).join(),
  };
}

function describeState({ hard: { term, vote }, base, entries: log, applied, records, keepFrom }: State): unknown {
  return {
    term,
    vote: vote?.node,
    base,
    keepFrom,
    log: log.map((entry) => `${entry.index}@${entry.term}`).join(' '),
    applied,
    records: [...records.keys()].sort().join(),
  };
}
