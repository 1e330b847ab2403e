/**
 * A typical worker. It acquires a lease and reads a value. On the test's request, it writes the value back with its
 * name appended. It writes even if it has lost the lease, because stopping that write is the guard's job.
 */
import type * as library from '../../../src/client/index.js';
import { orderOf } from '../../chaos/orders.js';
import { connectTo } from './connections.js';
import type { Status, Where } from './resource.js';

/** The worker's start options. */
export interface WorkerOrder {
  readonly name: string;
  readonly package: string;
  readonly endpoints: readonly string[];
  readonly domain: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly where: Where;
  readonly guarded: boolean;
}

/** A message from the worker to the test. */
export type WorkerNews =
  /** The worker holds the lease, has begun its tenure at the resource, and has read the value. */
  | { readonly type: 'read'; readonly token: string; readonly opened: Status; readonly value: string }
  /** The worker has tried to write. `held` is the result of `isHeld()` just before the write. */
  | { readonly type: 'wrote'; readonly held: boolean; readonly status: Status };

/** A message from the test to the worker. */
export interface WorkerTask {
  readonly type: 'write';
}

const order = orderOf() as WorkerOrder;
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

const { connect } = (await import(`${order.package}/dist/client/index.js`)) as typeof library;
const client = connect({ endpoints: order.endpoints, holder: order.name });
// Connect before acquiring, because on a busy machine loading a driver can take as long as the TTL.
const resource = await connectTo(order.where, order.guarded, order.package);
const lease = await client.acquire(order.domain, { ttlMs: order.ttlMs, waitMs: order.waitMs });
const opened = await resource.open(lease);
let value = await resource.read();
say({ type: 'read', token: lease.token.toString(), opened, value });

process.on('message', () => {
  const write = async (): Promise<void> => {
    const held = lease.isHeld();
    say({ type: 'wrote', held, status: await resource.write(lease, `${value}${order.name} `) });
    value = await resource.read();
  };
  write().catch((error: unknown) => {
    throw error;
  });
});

function say(news: WorkerNews): void {
  process.send?.(news);
}
