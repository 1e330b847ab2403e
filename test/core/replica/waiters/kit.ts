/** Helpers that queue waiters and inspect their outcomes. */
import type { AcquireAnswer, AcquireCall, LeaseView } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import { queueOf } from '../../../../src/core/lease/lookup.js';
import type { ClusterCall, ClusterSettings } from '../../../support/cluster-node.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf, responseOf, granted, others } from '../helpers.js';

/** The TTL of every lease. It is long enough that a lease expires only if the test waits for that. */
export const TTL_MS = 60_000;
/** The `acquireOf` options of a waiter. */
export const WAITING = { ttlMs: TTL_MS, waitMs: 600_000 } as const;

/** A cluster with a leader and the names of its nodes. */
export interface Scene {
  readonly cluster: MemoryCluster;
  readonly leader: string;
  readonly followers: readonly [string, string];
}

/** Three nodes; one leads. */
export async function scene(settings: ClusterSettings = {}): Promise<Scene> {
  const cluster = new MemoryCluster(settings);
  const leader = await cluster.untilLeader();
  const [one, two] = others(cluster, leader);
  if (one === undefined || two === undefined) throw new Error('three nodes expected');
  return { cluster, leader, followers: [one, two] };
}

/** A scene in which `d` is held. */
export async function heldScene(settings: ClusterSettings = {}): Promise<Scene & { readonly lease: LeaseView }> {
  const made = await scene(settings);
  const lease = await granted(made.cluster, made.leader, acquireOf('d', { ttlMs: TTL_MS, holder: 'first' }));
  return { ...made, lease };
}

/** A request that waits, with its newest call. */
export interface Waiting {
  readonly acquire: AcquireCall;
  call: ClusterCall;
}

/** Calls an acquire that waits for `domain`, and lets it get into the queue. */
export async function wait(
  cluster: MemoryCluster,
  node: string,
  holder: string,
  more: Partial<AcquireCall> = {},
  timeoutMs = 100_000,
): Promise<Waiting> {
  const acquire = acquireOf('d', { ...WAITING, holder, ...more });
  const call = cluster.call(node, acquire, timeoutMs);
  await cluster.until(`${holder} to wait`, () => waiters(cluster, acquire.domain).includes(holder));
  await cluster.run(5);
  return { acquire, call };
}

/** Calls again with the same id. */
export function callAgain(cluster: MemoryCluster, node: string, waiting: Waiting, timeoutMs = 100_000): ClusterCall {
  waiting.call = cluster.call(node, waiting.acquire, timeoutMs);
  return waiting.call;
}

/** The waiters of `domain` in the leader's state. */
export function waiters(cluster: MemoryCluster, domain = 'd'): string[] {
  const leader = cluster.leader();
  if (leader === undefined) return [];
  return queueOf(cluster.replica(leader).context.lease, domain as Domain).map(({ holder }) => holder);
}

/** The holder of `domain` in the leader's state. */
export function holderOf(cluster: MemoryCluster, domain = 'd'): string | undefined {
  const leader = cluster.leader();
  if (leader === undefined) return undefined;
  return cluster.replica(leader).context.lease.leases.get(domain as Domain)?.holder;
}

/** The outcome of the call, or undefined while it is open. */
export function outcome(call: ClusterCall): AcquireAnswer['outcome'] | undefined {
  if (call.result === undefined) return undefined;
  const answer = responseOf(call.result);
  if (answer.type !== 'acquire') throw new Error(`an acquire got a response of type ${answer.type}`);
  return answer.outcome;
}

/** Waits for the outcome of the call. */
export async function outcomeOf(
  cluster: MemoryCluster,
  call: ClusterCall,
  limitMs = 30_000,
): Promise<AcquireAnswer['outcome']> {
  await cluster.answered(call, limitMs);
  const found = outcome(call);
  if (found === undefined) throw new Error('no outcome');
  return found;
}

/** Waits for the call's grant. Throws on any other outcome. */
export async function grantOf(cluster: MemoryCluster, call: ClusterCall, limitMs = 30_000): Promise<LeaseView> {
  const found = await outcomeOf(cluster, call, limitMs);
  if (found.type !== 'granted') throw new Error(`not granted: ${JSON.stringify(found)}`);
  return found.lease;
}
