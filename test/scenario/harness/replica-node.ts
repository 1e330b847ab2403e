/** One member of a lease scenario. */
import type { Incarnation } from '../../../src/base/ids.js';
import { STATE_LIMITS, WATCH_LIMITS } from '../../../src/base/limits.js';
import type { Revision } from '../../../src/base/revision.js';
import { createExecutor, type Executor } from '../../../src/node/executor.js';
import type { Member } from '../../../src/raft/types.js';
import type { PeerEffect, Store } from '../../../src/replica/ports.js';
import { createReplica, type Replica } from '../../../src/replica/replica.js';
import type { CallId, CallResult, Event, Genesis, ReplicaOptions } from '../../../src/replica/types.js';
import {
  createMemoryDisk,
  type MemoryDisk,
  type MemoryStore,
  openMemoryStore,
} from '../../../src/testing/memory-store.js';
import { entryCodec } from '../../../src/wire/record/command.js';
import type { DiskView, NodeView } from './invariants.js';
import { viewOf } from './node-view.js';

/** A token is the base plus the index of its entry. A small base keeps the tokens in traces short. */
export const BASE = 1000;
/** The holder of every lease. */
export const HOLDER = 'client';
/** The wall clock at time 0. */
export const START_UNIX_MS = 1_800_000_000_000;
/** The production timeouts. The snapshot interval is so long that only the `snap` command saves one. */
const TIMES = { heartbeatMs: 100, electionMinMs: 500, electionMaxMs: 1000, tickMs: 10, snapshotAfterMs: 1_000_000 };
const LIMITS = {
  immediateCommit: true,
  // The scenarios name revisions by their log index, which an Advance would change.
  maxClusterVersion: 1,
  memoryQuotaBytes: 2 ** 30,
  maxPageBytes: 2 ** 20,
  stepBudget: 15_000,
  diskFloorBytes: 0,
  maxAppendBytes: 10_000,
  maxInflightAppends: 16,
  maxInflightBytes: 100_000,
  maxUnappliedEntries: 1_000,
  timersPerTick: 1_000,
  snapshotAfterBytes: 1_000_000,
  logKeepTransferBytes: 1_000_000,
  maxHeldCalls: 100,
  waiterGraceMs: 5_000,
  limits: STATE_LIMITS,
  auditGrants: false,
  auditReleases: false,
  watch: WATCH_LIMITS,
};

/** Returns the Genesis of a scenario that starts without a bootstrap. */
export function genesisOf(
  members: readonly Member[],
  settings: { readonly finishedRequests: number; readonly holdMs: number },
): Genesis {
  return {
    incarnation: 'f'.repeat(32) as Incarnation,
    cluster: 'scenario',
    history: { base: BASE as Revision, start: 0 },
    startTerm: 0,
    holdMs: settings.holdMs,
    limits: { ...STATE_LIMITS, finishedRequests: settings.finishedRequests },
    members,
    stateDigest: '',
  };
}

/** The services that a node needs from its world. */
export interface ReplicaRuntime {
  /** Virtual milliseconds. */
  readonly now: () => number;
  /** Asks the world to call {@link ReplicaNode.runTurn} before it delivers any message. */
  readonly requestTurn: () => void;
  /** Performs an effect that concerns other members. */
  readonly perform: (effect: PeerEffect) => void;
  readonly answer: (id: CallId, result: CallResult) => void;
  /** Adds a line to the trace, for a snapshot or an audit record. */
  readonly print: (line: string) => void;
  /** Reports a failed disk write, after which the process must end. */
  readonly diskFailed: (error: Error) => void;
}

interface Running {
  readonly replica: Replica;
  readonly store: MemoryStore;
  readonly executor: Executor;
  /** The turn that the executor has scheduled. */
  turn: (() => void) | undefined;
}

/** Runs the whole replica under the production executor on an in-memory disk. The scenario controls all timing. */
export class ReplicaNode {
  readonly name: string;
  readonly member: Member;
  readonly disk: MemoryDisk;
  running: Running | undefined;
  run = 0;
  paused = false;
  /** While set, a write completes only on `fsync`. */
  stalled = false;
  /** The offset of the node's wall clock. */
  wallOffsetMs = 0;
  /** The events that arrived while the node was paused. */
  readonly inbox: Event[] = [];
  /** Completes the write in flight. */
  complete: (() => void) | undefined;
  readonly #options: ReplicaOptions;

  constructor(
    member: Member,
    genesis: Genesis,
    own: Pick<ReplicaOptions, 'seed' | 'logKeepBytes' | 'maxUncommittedBytes'>,
  ) {
    this.name = member.node;
    this.member = member;
    this.disk = createMemoryDisk(genesis);
    const addresses = genesis.members.map(({ node }) => ({ node, peerAddress: `${node}:1` }));
    this.#options = { self: member, addresses, ...TIMES, ...LIMITS, ...own };
  }

  /** Starts the process from its disk. */
  start(world: ReplicaRuntime): void {
    const store = openMemoryStore(this.disk, {
      schedule: (complete) => {
        this.complete = complete;
      },
    });
    this.run++;
    const { loaded } = store;
    const replica = createReplica({ ...this.#options, seed: this.#options.seed + this.run }, entryCodec, loaded);
    const executor = createExecutor(replica, {
      store: this.#traced(store, world),
      peers: { perform: world.perform, chunkStaged: () => undefined },
      clients: {
        answer: (id, _header, result) => {
          world.answer(id, result);
        },
      },
      watchers: {
        perform: ({ id }) => {
          throw new Error(`scenarios start no watches, but watch ${id} got a message`);
        },
      },
      time: () => ({ nowMs: world.now(), unixMs: START_UNIX_MS + this.wallOffsetMs + world.now() }),
      schedule: (turn) => {
        running.turn = turn;
        world.requestTurn();
      },
      observer: {
        log: ({ level, message, fields: { domain, token, holder } }) => {
          if (level === 'audit') world.print([`${this.name}: ${message}`, domain, token, holder].join(' '));
        },
        serving: () => undefined,
        configured: () => undefined,
        stopped: () => undefined,
        failed: (cause, error) => {
          if (cause === 'assertion') throw error;
          world.diskFailed(error);
        },
      },
    });
    const running: Running = { replica, store, executor, turn: undefined };
    this.running = running;
    this.paused = false;
    this.stalled = false;
  }

  /** Ends the process. With `lose`, the write in flight is lost too. */
  crash(lose: boolean): void {
    this.running?.executor.halt();
    this.running?.store.crash({ lose: 'unsynced', inFlight: lose ? 'lost' : 'kept' });
    this.running = undefined;
    this.complete = undefined;
    this.inbox.length = 0;
  }

  /** Queues a batch of events for the next turn. */
  dispatch(events: readonly Event[]): void {
    for (const event of events) this.running?.executor.dispatch(event);
  }

  /** Runs the executor's scheduled turn, if there is one. */
  runTurn(): void {
    const { running } = this;
    const turn = running?.turn;
    if (running !== undefined) running.turn = undefined;
    turn?.();
  }

  /** Wraps the store so that each snapshot appears in the trace. */
  #traced(store: MemoryStore, world: ReplicaRuntime): Store {
    return {
      loaded: store.loaded,
      releaseLoaded: () => {
        store.releaseLoaded();
      },
      listen: (listener) => {
        store.listen(listener);
      },
      write: (write) => {
        store.write(write);
      },
      saveSnapshot: (snapshot) => {
        store.saveSnapshot(snapshot);
        world.print(`${this.name} cuts at ${snapshot.meta.index}`);
      },
      stage: (chunk) => {
        store.stage(chunk);
      },
      openSnapshot: () => store.openSnapshot(),
      close: () => store.close(),
    };
  }

  /** Returns the running replica. Throws if the node is stopped. */
  up(): Replica {
    if (this.running === undefined) throw new Error(`${this.name} is not running`);
    return this.running.replica;
  }

  /** Returns the running member for the invariants. */
  view(): NodeView {
    const { raft, applied } = this.up().context;
    return viewOf(raft, { member: this.member, run: this.run, applied });
  }

  /** Returns the durable state for the invariants. */
  diskView(): DiskView {
    const { hard, compactionPoint, entries, table } = this.disk.image;
    return {
      member: this.member,
      hard,
      last: entries.at(-1)?.index ?? compactionPoint.index,
      snapshotIndex: table.snapshot.index,
      termAt: (index) =>
        index === compactionPoint.index ? compactionPoint.term : entries[index - compactionPoint.index - 1]?.term,
    };
  }
}
