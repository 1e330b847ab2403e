import { failure } from '../../../src/base/errors.js';
import type { NodeId } from '../../../src/base/ids.js';
import { findRequest } from '../../../src/core/lease/lookup.js';
import { type Context, failed, headerOf } from '../../../src/core/replica/state.js';
import type { Event } from '../../../src/core/replica/types.js';
import { WatchTable } from '../../../src/server/api/admission/watch-table.js';
import { TTL_LIMITS } from './clients/codec.js';
import type { Server } from './ports.js';
import { type ServerPorts, SimServer } from './rpc/server.js';
import { TracingAccess, TracingCallTable } from './rpc/tracing.js';

/** The process that a {@link Listener} runs in. */
interface ListenerPorts extends ServerPorts {
  readonly node: NodeId;
  readonly cluster: string;
  /** Must do nothing once the process has ended. */
  readonly dispatch: (event: Event) => void;
}

/**
 * The client listener of one process, created when its replica starts. It takes connections, direct calls and watches,
 * and notifies each of them when the process ends.
 */
export class Listener {
  readonly calls = new TracingCallTable();
  readonly watches = new WatchTable();
  readonly server: SimServer;
  readonly #replica: Readonly<Context>;
  /** For each direct call and each watch, the callback that tells its client that the process has ended. */
  readonly #lostCalls = new Set<() => void>();
  readonly #lostWatches = new Set<() => void>();

  constructor(replica: Readonly<Context>, ports: ListenerPorts) {
    const { node, cluster, dispatch } = ports;
    const { calls, watches } = this;
    this.#replica = replica;
    calls.attach(dispatch);
    watches.attach(dispatch);
    this.server = new SimServer(
      {
        node,
        cluster,
        version: '',
        limits: TTL_LIMITS,
        access: new TracingAccess(),
        calls,
        watches,
        isWaiting: (request) => findRequest(replica.lease, request)?.type === 'waiting',
        waitingFor: () => [],
        completeStatus: (status) => status,
      },
      ports,
    );
  }

  /** Implements {@link Server.call}. */
  readonly call: Server['call'] = (principal, timeoutMs, call, done, lost) => {
    this.#lostCalls.add(lost);
    const id = this.calls.open(principal, timeoutMs, call, {
      onResult: (header, result) => {
        this.#lostCalls.delete(lost);
        done(header, result);
      },
    });
    return () => {
      if (this.#lostCalls.delete(lost)) this.calls.cancel(id);
    };
  };

  /** Implements {@link Server.watch}. */
  readonly watch: Server['watch'] = (principal, call, sink, lost) => {
    const id = this.watches.open(principal, call, sink);
    this.#lostWatches.add(lost);
    return () => {
      if (this.#lostWatches.delete(lost)) this.watches.close(id);
    };
  };

  /** Fails the calls that a stopped replica has left open, as `src/server/node/node.ts` does. */
  drain(): void {
    const result = failed(failure('SHUTTING_DOWN', 'the node is stopping'));
    this.calls.endAll(headerOf(this.#replica, result), result);
    this.server.drain();
  }

  /** Tells every client that the process has ended. */
  end(): void {
    const all = [...this.#lostCalls, ...this.#lostWatches];
    this.#lostCalls.clear();
    this.#lostWatches.clear();
    for (const lost of all) lost();
    this.server.end();
  }
}
