/** The leases of a group. docs/group-protocol.md specifies their names and labels. */
import type { Lease } from '../api/types.js';
import { type Problem, problemOf, REFRESH_MS, type Source } from './reads.js';
import type { Route } from './route.js';
import type { Loop } from './task.js';

const GROUP_DOMAIN = /^(.+)\/(?:members\/[^/#]*|shards(?:#\d*)?)$/;
/** A number from 1 to 1 000. Any client may write the label, and the page draws that many shards. */
const SHARD_COUNT = /^(?:[1-9]\d{0,2}|1000)$/;
const PAGE_SIZE = 1_000;

/** A worker with its shards in ascending order. */
export interface Worker {
  readonly holder: string;
  /** False if its member lease has ended. */
  readonly isMember: boolean;
  readonly shards: Lease[];
}

/** Returns the group to which the selected domain, or else the prefix, may belong. */
export function groupOf({ domain, prefix }: Route): string | undefined {
  return GROUP_DOMAIN.exec(domain || prefix)?.[1];
}

/** The only shard of a group has no slot number. */
export function shardNumber({ domain }: Lease): number {
  return Number(domain.split('#')[1] ?? 0);
}

/** Who has which shard. */
export class Group implements Loop {
  readonly name: string;
  shards = 0;
  /** By member id, oldest first. It is empty if the name only looks like that of a group. */
  workers = new Map<string, Worker>();
  unowned: number[] = [];
  problem: Problem | undefined;
  readonly #source: Source;

  constructor(source: Source, name: string) {
    this.#source = source;
    this.name = name;
  }

  async step(signal: AbortSignal): Promise<number> {
    const [members, slots] = await Promise.all([this.#list('members/', signal), this.#list('shards', signal)]);
    members.sort((a, b) => Number(a.token) - Number(b.token));
    slots.sort((a, b) => shardNumber(a) - shardNumber(b));
    this.problem = undefined;
    this.shards = Number((members[0] ?? slots[0])?.metadata?.['shards'] ?? 0);
    this.workers = new Map(members.map((lease) => [idOf(lease), { holder: lease.holder, isMember: true, shards: [] }]));
    const unowned = new Set(Array.from({ length: this.shards }, (_, shard) => shard));
    for (const lease of slots) {
      const worker: Worker = this.workers.get(idOf(lease)) ?? { holder: lease.holder, isMember: false, shards: [] };
      this.workers.set(idOf(lease), worker);
      if (unowned.delete(shardNumber(lease))) worker.shards.push(lease);
    }
    this.unowned = [...unowned];
    return 2 * REFRESH_MS;
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') this.workers.clear();
    return this.problem.retryMs;
  }

  async #list(part: string, signal: AbortSignal): Promise<Lease[]> {
    const request = { prefix: `${this.name}/${part}`, pageSize: PAGE_SIZE, freshness: this.#source.freshness() };
    const leases: Lease[] = [];
    let pageToken = '';
    do {
      const { domains = [], nextPageToken = '' } = await this.#source.api.list({ ...request, pageToken }, signal);
      const own = domains.flatMap(({ lease }) => (lease !== undefined && this.#owns(lease) ? [lease] : []));
      leases.push(...own);
      // An application may keep any number of other leases under such a prefix.
      pageToken = own.length === 0 ? '' : nextPageToken;
    } while (pageToken !== '');
    return leases;
  }

  #owns(lease: Lease): boolean {
    const isLabelled = idOf(lease) !== '' && SHARD_COUNT.test(lease.metadata?.['shards'] ?? '');
    return isLabelled && GROUP_DOMAIN.exec(lease.domain)?.[1] === this.name;
  }
}

function idOf({ metadata }: Lease): string {
  return metadata?.['member'] ?? '';
}
