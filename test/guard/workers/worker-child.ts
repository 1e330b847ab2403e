/**
 * A typical worker. It acquires a lease and reads a value. On the test's request, it writes the value back with its
 * name appended. It writes even if it has lost the lease, because stopping that write is the guard's job.
 */
import type * as library from '../../../src/client/index.js';
import { readChildConfig } from '../../suites/chaos/child-config.js';
import { connectTo } from './connections.js';
import type { Status, ResourceAddress } from './resource.js';

/** The worker's start options. */
export interface WorkerConfig {
  readonly name: string;
  readonly package: string;
  readonly endpoints: readonly string[];
  readonly domain: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  readonly where: ResourceAddress;
  readonly guarded: boolean;
}

/** A message from the worker to the test. */
export type WorkerReport =
  /** The worker holds the lease, has begun its tenure at the resource, and has read the value. */
  | { readonly type: 'read'; readonly token: string; readonly opened: Status; readonly value: string }
  /** The worker has tried to write. `held` is the result of `isHeld()` just before the write. */
  | { readonly type: 'wrote'; readonly held: boolean; readonly status: Status };

/** A message from the test to the worker. */
export interface WorkerTask {
  readonly type: 'write';
}

const config = readChildConfig() as WorkerConfig;
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

const { connect } = (await import(`${config.package}/dist/client/index.js`)) as typeof library;
const client = connect({ endpoints: config.endpoints, holder: config.name });
// Connect before acquiring, because on a busy machine loading a driver can take as long as the TTL.
const resource = await connectTo(config.where, config.guarded, config.package);
const lease = await client.acquire(config.domain, { ttlMs: config.ttlMs, waitMs: config.waitMs });
const opened = await resource.open(lease);
let value = await resource.read();
say({ type: 'read', token: lease.token.toString(), opened, value });

process.on('message', () => {
  const write = async (): Promise<void> => {
    const held = lease.isHeld();
    say({ type: 'wrote', held, status: await resource.write(lease, `${value}${config.name} `) });
    value = await resource.read();
  };
  write().catch((error: unknown) => {
    throw error;
  });
});

function say(report: WorkerReport): void {
  process.send?.(report);
}
