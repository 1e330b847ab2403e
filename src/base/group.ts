/**
 * The names and labels of a group's leases. docs/internals/group-protocol.md specifies them, and they must never change. The
 * dashboard loads this module in the browser.
 */
import { domainProblem, MAX_DOMAIN_BYTES, MAX_SLOTS } from './domain.js';

const WORKER_ID_BYTES = 36;
const MAX_NAME_BYTES = MAX_DOMAIN_BYTES - membersPrefix('').length - WORKER_ID_BYTES;

/** The fields that a lease has both in the client and in the HTTP API. */
interface GroupLease {
  readonly domain: string;
  readonly token: bigint | string;
  readonly holder: string;
  readonly metadata?: Readonly<Record<string, string>>;
}

/** Who has which shard. */
export interface Assignment {
  /** 0 if the group has no workers. */
  readonly shards: number;
  /** The workers by rank, and then those that have left but still hold shards. */
  readonly workers: readonly AssignedWorker[];
  readonly unowned: readonly number[];
}

interface AssignedWorker {
  readonly id: string;
  readonly holder: string;
  /** Whether its member lease has ended. */
  readonly isLeaving: boolean;
  /** In ascending order. */
  readonly shards: { readonly shard: number; readonly lease: GroupLease }[];
}

/** The meaning of a lease in its group. */
interface GroupRole {
  /** The id of the worker. */
  readonly worker: string;
  /** The number of shards that the worker was started with. */
  readonly shards: number;
  /** Undefined for a member lease. */
  readonly shard: number | undefined;
}

/** Returns the prefix of a group's member leases. */
export function membersPrefix(group: string): string {
  return `${group}/members/`;
}

/** Returns the name of the semaphore whose slots are a group's shards. */
export function shardsName(group: string): string {
  return `${group}/shards`;
}

/** Returns the prefix of the leases whose grant calls a group's roll. */
export function callingPrefix(group: string): string {
  return `${group}/calling/`;
}

/** Returns the prefix of the presence marks of a group's newcomers. */
export function presentPrefix(group: string): string {
  return `${group}/present/`;
}

/** Returns the prefix of the leases that mark a group's failing workers. */
export function failingPrefix(group: string): string {
  return `${group}/failing/`;
}

/** Returns the prefix of the leases that test whether a group's quota has room. */
export function probePrefix(group: string): string {
  return `${group}/probe/`;
}

/** Validates the name of a group. Returns the problem, or undefined if the name is valid. */
export function groupNameProblem(name: string): string | undefined {
  if (name.length > MAX_NAME_BYTES) return `has ${name.length} bytes; at most ${MAX_NAME_BYTES} are allowed`;
  return domainProblem(name);
}

/** Returns the shard that a lease on {@link shardsName} covers. The only shard of a group has no slot number. */
export function shardNumber(domain: string): number {
  return Number(domain.split('#')[1] ?? 0);
}

/** Returns undefined for a lease that only shares a prefix with `group`. */
export function roleIn(group: string, { domain, metadata = {} }: GroupLease): GroupRole | undefined {
  const { member: worker, shards = '' } = metadata;
  if (worker === undefined || !/^[1-9]\d*$/.test(shards) || Number(shards) > MAX_SLOTS) return undefined;
  const labels = { worker, shards: Number(shards) };
  if (domain === membersPrefix(group) + worker) return { ...labels, shard: undefined };
  const shard = shardNumber(domain);
  return domain.split('#')[0] === shardsName(group) && shard < labels.shards ? { ...labels, shard } : undefined;
}

/** Reads the assignment from a group's member leases and shard leases. Other leases are ignored. */
export function assignmentOf(group: string, leases: readonly GroupLease[]): Assignment {
  const roles = leases
    .flatMap((lease) => {
      const role = roleIn(group, lease);
      return role === undefined ? [] : [{ lease, ...role }];
    })
    .sort((a, b) => (a.shard ?? -1) - (b.shard ?? -1) || Number(a.lease.token) - Number(b.lease.token));
  const shards = roles[0]?.shards ?? 0;
  const unowned = new Set(Array.from({ length: shards }, (_, shard) => shard));
  const workers = new Map<string, AssignedWorker>();
  for (const { worker: id, shard, lease } of roles) {
    if (!workers.has(id)) workers.set(id, { id, holder: lease.holder, isLeaving: shard !== undefined, shards: [] });
    if (shard === undefined) continue;
    workers.get(id)?.shards.push({ shard, lease });
    unowned.delete(shard);
  }
  return { shards, workers: [...workers.values()], unowned: [...unowned] };
}
