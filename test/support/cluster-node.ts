/** One node of an in-process cluster. A `MemoryCluster` drives it by a clock, and a lease scenario by its script. */
import type { NodeId } from '../../src/base/ids.js';
import type { StateLimits } from '../../src/core/lease/types.js';
import { createExecutor, type Executor } from '../../src/server/node/executor.js';
import type { Member } from '../../src/core/raft/types.js';
import type { Meter } from '../../src/core/replica/metrics.js';
import type { PeerEffect, WatchEffect } from '../../src/core/replica/ports.js';
import { createReplica, type SleepingReplica } from '../../src/core/replica/replica.js';
import type { CallId, CallResult, Effect, Event, Genesis, ReplicaOptions } from '../../src/core/replica/types.js';
import { createMemoryDisk, type MemoryDisk, type MemoryStore } from '../../src/testing/memory-store.js';
import { createCalendar } from '../../src/server/node/calendar.js';
import { entryCodec } from '../../src/wire/record/command.js';
import { defaultOptions } from './replica-options.js';

type LogLine = Pick<Extract<Effect, { readonly type: 'log' }>, 'level' | 'message' | 'fields'>;

/** The services that one process needs from its cluster. */
export interface NodeRuntime {
  readonly store: MemoryStore;
  /** Virtual milliseconds. */
  readonly now: () => number;
  /** An accurate wall clock at virtual time 0. */
  readonly startUnixMs: number;
  /** Asks the cluster to call {@link ClusterNode.runTurn}. */
  readonly requestTurn: () => void;
  readonly perform: (effect: PeerEffect) => void;
  readonly respond: (id: CallId, result: CallResult) => void;
  readonly failed: (cause: 'disk' | 'assertion', error: Error) => void;
  readonly watch?: (effect: WatchEffect) => void;
  readonly log?: (line: LogLine) => void;
  readonly stopped?: () => void;
  readonly meter?: Meter | undefined;
}

/** Runs the production replica and executor on an in-memory disk, which survives restarts. */
export class ClusterNode {
  readonly name: string;
  readonly member: Member;
  readonly disk: MemoryDisk;
  running: { readonly executor: Executor; readonly replica: SleepingReplica; readonly store: MemoryStore } | undefined;
  /** The number of starts. */
  run = 0;
  paused = false;
  /** The error of the wall clock. */
  wallOffsetMs = 0;
  /** The further time that its disk takes to sync, in milliseconds. */
  slowDiskMs = 0;
  /** The events that arrived while the node was paused. */
  readonly inbox: Event[] = [];
  readonly logs: LogLine[] = [];
  failed: { readonly cause: 'disk' | 'assertion'; readonly error: Error } | undefined;
  /** The turn that the executor has scheduled. */
  #turn: (() => void) | undefined;

  constructor(member: Member, genesis: Genesis) {
    this.name = member.node;
    this.member = member;
    this.disk = createMemoryDisk(genesis);
  }

  /** Starts a process. `options` take precedence over those of a production node. */
  start(options: Partial<ReplicaOptions> & Pick<ReplicaOptions, 'seed'>, runtime: NodeRuntime): void {
    const { store, now, startUnixMs, meter } = runtime;
    const { loaded } = store;
    const replica = createReplica(
      { ...defaultOptions(this.member, loaded.genesis), ...options },
      entryCodec,
      createCalendar(),
      loaded,
      meter,
    );
    const executor = createExecutor(replica, {
      store,
      time: () => ({ nowMs: now(), unixMs: startUnixMs + Math.floor(now()) + this.wallOffsetMs }),
      schedule: (turn) => {
        this.#turn = turn;
        runtime.requestTurn();
      },
      peers: { perform: runtime.perform, chunkStaged: () => undefined },
      clients: {
        answer: (id, _header, result) => {
          runtime.respond(id, result);
        },
      },
      watchers: { perform: (effect) => runtime.watch?.(effect) },
      observer: {
        log: ({ level, message, fields }) => {
          this.logs.push({ level, message, fields });
          runtime.log?.({ level, message, fields });
        },
        serving: () => undefined,
        configured: () => undefined,
        access: () => undefined,
        retire: ({ detail }) => {
          runtime.failed('disk', new Error(detail));
        },
        stopped: () => runtime.stopped?.(),
        failed: runtime.failed,
      },
    });
    this.running = { executor, replica, store };
    this.failed = undefined;
    this.run++;
  }

  /** Ends the process, and leaves its disk as it is. */
  halt(): void {
    this.running?.executor.halt();
    this.running = undefined;
    this.#turn = undefined;
    this.paused = false;
    this.inbox.length = 0;
  }

  /** Queues a batch of events for the next turn. */
  dispatch(events: readonly Event[]): void {
    for (const event of events) this.running?.executor.dispatch(event);
  }

  /** Runs the executor's scheduled turn, if there is one. */
  runTurn(): void {
    const turn = this.#turn;
    this.#turn = undefined;
    turn?.();
  }

  /** Returns the running replica. Throws if the node is stopped. */
  up(): SleepingReplica {
    if (this.running === undefined) throw new Error(`${this.name} is not running`);
    return this.running.replica;
  }
}

/** The settings of a `MemoryCluster`. */
export interface ClusterSettings {
  readonly nodes?: number;
  readonly seed?: number;
  readonly options?: Partial<ReplicaOptions>;
  readonly freezeMs?: number;
  readonly limits?: Partial<StateLimits>;
  /** If false, writes complete before they are synced, so a crash loses acknowledged data. The default is true. */
  readonly sync?: boolean;
  /** Called at each start of a node. */
  readonly meter?: (name: string) => Meter;
}

/** A client's call and, once it has arrived, its result. */
export interface ClusterCall {
  readonly id: number;
  readonly node: NodeId;
  readonly sentAt: number;
  result: CallResult | undefined;
  answeredAt: number | undefined;
}
