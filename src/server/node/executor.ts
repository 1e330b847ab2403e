/**
 * The only place that orders effects. The executor collects the events of one event-loop turn, passes them to the
 * replica as one batch, and performs the returned effects in order. It has no clock or timer of its own: `schedule` and
 * `time` are injected, so the simulator runs the same code.
 */
import { AssertionFailed } from '../../base/assert.js';
import type { RepairNeed } from '../../core/replica/repair/types.js';
import type { ClientPort, PeerPort, Store, WatchPort } from '../../core/replica/ports.js';
import type { Replica } from '../../core/replica/replica.js';
import type { Effect, Event, ListedMember, Time } from '../../core/replica/types.js';

/** The dependencies of the executor. */
export interface ExecutorPorts {
  readonly store: Store;
  readonly peers: PeerPort;
  readonly clients: ClientPort;
  readonly watchers: WatchPort;
  /** Reads the monotonic clock and the wall clock. */
  readonly time: () => Time;
  /** Runs `turn` after the currently pending input has been dispatched (`setImmediate`). */
  readonly schedule: (turn: () => void) => void;
  readonly observer: ExecutorObserver;
}

/** Notifications for the runtime. */
export interface ExecutorObserver {
  log(effect: Extract<Effect, { readonly type: 'log' }>): void;
  serving(effect: Extract<Effect, { readonly type: 'serving' }>): void;
  /** Reports the members of the current Raft configuration. */
  configured(members: readonly ListedMember[]): void;
  /** Reports new access rules of the cluster, or a denial by the leader. */
  access(effect: Extract<Effect, { readonly type: 'accessRules' | 'denied' }>): void;
  /** The disk is failing, and the member must leave. The observer halts the executor. */
  retire(need: RepairNeed): void;
  /** Called after a `stop` event, once the replica has no work in flight. */
  stopped(): void;
  /** A disk write (exit code 74) or an assertion (exit code 70) failed. No further effects are performed. */
  failed(cause: 'disk' | 'assertion', error: Error): void;
}

/** Drives one replica. */
export interface Executor {
  /** Queues an event for the next turn. */
  dispatch(event: Event): void;
  /** Stops handling events for good. */
  halt(): void;
}

/** Starts listening to the store and drives `replica` from then on. */
export function createExecutor(replica: Replica, ports: ExecutorPorts): Executor {
  const { store, peers, clients, watchers, time, schedule, observer } = ports;
  let inbox: Event[] = [];
  let scheduled = false;
  let halted = false;

  const isHalted = (): boolean => halted;

  const fail = (cause: 'disk' | 'assertion', error: Error): void => {
    if (halted) return;
    halted = true;
    observer.failed(cause, error);
  };

  const dispatch = (event: Event): void => {
    if (halted) return;
    inbox.push(event);
    if (scheduled) return;
    scheduled = true;
    schedule(turn);
  };

  function turn(): void {
    scheduled = false;
    if (halted) return;
    const events = inbox;
    inbox = [];
    try {
      for (const effect of replica.step(time(), events)) {
        perform(effect);
        // If a write failed synchronously, the effects that depend on it must not be performed.
        if (isHalted()) return;
      }
    } catch (error) {
      fail('assertion', Error.isError(error) ? error : new Error(String(error)));
    }
  }

  function perform(effect: Effect): void {
    switch (effect.type) {
      case 'persist':
        store.write(effect.write);
        return;
      case 'saveSnapshot':
        store.saveSnapshot(effect.snapshot);
        return;
      case 'stage':
        store.stage(effect.chunk);
        return;
      case 'scrub':
        store.scrub();
        return;
      case 'rewrite':
        store.rewrite(effect.contents);
        return;
      case 'retire':
        observer.retire(effect.need);
        return;
      case 'send':
      case 'forward':
      case 'forwardCancel':
      case 'forwardResult':
      case 'probe':
      case 'peers':
      case 'identify':
      case 'sendSnapshot':
      case 'abortSnapshot':
      case 'rejectChunks':
      case 'chunksDone':
        peers.perform(effect);
        return;
      case 'answer':
        clients.answer(effect.id, effect.header, effect.result);
        return;
      case 'watchUpdate':
      case 'watchFailed':
        watchers.perform(effect);
        return;
      case 'serving':
        observer.serving(effect);
        return;
      case 'configured':
        observer.configured(effect.members);
        return;
      case 'accessRules':
      case 'denied':
        observer.access(effect);
        return;
      case 'log':
        observer.log(effect);
        return;
      case 'stopped':
        observer.stopped();
    }
  }

  store.listen({
    written: (seq) => {
      dispatch({ type: 'written', seq });
    },
    snapshotWritten: (index) => {
      dispatch({ type: 'snapshotWritten', index });
    },
    staged: (request, sequence) => {
      peers.chunkStaged(request, sequence);
      dispatch({ type: 'staged', request, sequence });
    },
    report: dispatch,
    failed: (error) => {
      fail(error instanceof AssertionFailed ? 'assertion' : 'disk', error);
    },
  });

  return {
    dispatch,
    halt: () => {
      halted = true;
    },
  };
}
