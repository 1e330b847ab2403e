/** The names and labels of a group's leases. docs/group-protocol.md specifies them, and they must never change. */
import { domainProblem, MAX_DOMAIN_BYTES, MAX_SLOTS } from '../../base/domain.js';
import type { LeaseInfo } from '../views.js';

const WORKER_ID_BYTES = 36;
const MAX_NAME_BYTES = MAX_DOMAIN_BYTES - membersPrefix('').length - WORKER_ID_BYTES;

/** The meaning of a lease in its group. */
interface GroupRole {
  /** The id of the worker. */
  readonly member: string;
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

/** Returns the domain that a group's newcomers share. */
export function newcomersName(group: string): string {
  return `${group}/newcomers`;
}

/** Returns the prefix of the leases that mark a group's failing workers. */
export function failingPrefix(group: string): string {
  return `${group}/failing/`;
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
export function roleIn(group: string, { domain, metadata }: LeaseInfo): GroupRole | undefined {
  const { member, shards = '' } = metadata;
  if (member === undefined || !/^[1-9]\d*$/.test(shards) || Number(shards) > MAX_SLOTS) return undefined;
  const labels = { member, shards: Number(shards) };
  if (domain === membersPrefix(group) + member) return { ...labels, shard: undefined };
  const shard = shardNumber(domain);
  return domain.split('#')[0] === shardsName(group) && shard < labels.shards ? { ...labels, shard } : undefined;
}
