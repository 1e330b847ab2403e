/** A Fencepost server for the tests of programs that use Fencepost. */
import type { Domain } from '../base/ids.js';
import { connect, type Lease } from '../client/index.js';
import { RealTimeScope, requireRealTimers } from '../client/real-time.js';
import { type EmbeddedNode, startEmbeddedNode } from '../server/node/embedded.js';
import { createMemoryDisk, openMemoryStore } from './memory-store.js';
import { SUCCESSOR, supersede, TEST_CLUSTER } from './supersede.js';
import { trigger } from './trigger.js';

/**
 * A single-node cluster that runs in this process. It runs the production code over an in-memory store, and serves the
 * real API to any gRPC client. Tokens have the production format, and are higher than those of every server that was
 * started earlier. The minimum TTL is 3 000 ms, the production default. The server uses real time, even under fake
 * timers.
 */
export interface TestServer extends AsyncDisposable {
  /** The endpoints to pass to `connect`: one address, `127.0.0.1:<free port>`. */
  readonly endpoints: readonly string[];
  /**
   * Expires the lease of a domain or slot (`<name>#<k>`) now, as if its holder had not renewed it for a whole TTL. A
   * cool-down then starts, or the next waiter gets the lease. The holder finds out at its next renewal, within a third
   * of the TTL, unless a guard rejects its token first. Rejects if the domain is not held.
   */
  expire(domain: string): Promise<void>;
  /**
   * Makes the current holder of a domain stale: force-releases its lease, acquires the domain for another holder, and
   * returns the new lease. Once a guard is opened with the new lease, it rejects the old token. The new lease is
   * renewed until it is released or the server stops. The old holder finds out at its next renewal, within a third of
   * the TTL, with the reason `force_released`.
   *
   * Rejects if the domain is not held, is a slot, or has waiters. A waiter would get the domain first; use
   * {@link expire} to hand the domain to it.
   */
  supersede(domain: string): Promise<Lease>;
  /**
   * Starts the oldest unfinished run of a schedule now, waits for the end of that attempt, and returns the run's due
   * time. The run keeps its due time, which is usually in the future, so each successful call moves on by one run. The
   * call first waits until the schedule exists and no job of it is running.
   *
   * Rejects if the attempt does not succeed, if no replica appears within 20 s, or if the job still runs after 90 s.
   */
  trigger(domain: string): Promise<Date>;
  /** Stops the server and discards its leases. Clients that are still open can no longer reach it. Idempotent. */
  stop(): Promise<void>;
}

/**
 * Starts a test server, and resolves when it serves requests, after about 100 ms. The server keeps the process alive
 * until it is stopped. An internal error of the server is thrown as an uncaught exception, so that no test can miss it.
 */
export async function startTestServer(): Promise<TestServer> {
  requireRealTimers();
  const scope = new RealTimeScope();
  const node = await scope.run(() =>
    startEmbeddedNode({
      cluster: TEST_CLUSTER,
      createStore: (genesis) => openMemoryStore(createMemoryDisk(genesis)),
      failed: (error) => {
        queueMicrotask(() => {
          throw error;
        });
      },
    }),
  );
  const endpoints = [`127.0.0.1:${node.port}`];
  const client = connect({ endpoints, holder: SUCCESSOR });
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> => {
    stopping ??= scope.run(async () => {
      await client.close();
      await node.stop();
      scope.close();
    });
    return stopping;
  };
  return {
    endpoints,
    expire: (domain) => scope.run(() => expire(node, domain)),
    supersede: (domain) => supersede(client, domain),
    trigger: (domain) => scope.run(() => trigger(endpoints, domain)),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

async function expire(node: EmbeddedNode, domain: string): Promise<void> {
  if (!(await node.expire(domain as Domain))) throw new Error(`expire: ${domain} is not held.`);
}
