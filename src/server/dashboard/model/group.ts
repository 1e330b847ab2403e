/** The leases of a group. docs/internals/group-protocol.md specifies their names and labels. */
import { type Assignment, assignmentOf, membersPrefix, roleIn, shardsName } from '../../../base/group.js';
import type { Lease } from '../api/types.js';
import { type Problem, problemOf, REFRESH_MS, type Source } from './reads.js';
import type { Route } from './route.js';
import type { Loop } from './task.js';

const GROUP_DOMAIN = /^(.+)\/(?:members\/[^/#]*|shards(?:#\d*)?)$/;
const PAGE_SIZE = 1_000;

/** Returns the group to which the selected domain, or else the prefix, may belong. */
export function groupOf({ domain, prefix }: Route): string | undefined {
  return GROUP_DOMAIN.exec(domain || prefix)?.[1];
}

/** Who has which shard. */
export class Group implements Loop {
  readonly name: string;
  /** It has no workers if the name only looks like that of a group. */
  assignment: Assignment | undefined;
  problem: Problem | undefined;
  readonly #source: Source;

  constructor(source: Source, name: string) {
    this.#source = source;
    this.name = name;
  }

  async step(signal: AbortSignal): Promise<number> {
    const lists = [membersPrefix(this.name), shardsName(this.name)].map((prefix) => this.#list(prefix, signal));
    this.assignment = assignmentOf(this.name, (await Promise.all(lists)).flat());
    this.problem = undefined;
    return 2 * REFRESH_MS;
  }

  failed(error: unknown): number {
    this.problem = problemOf(error);
    if (this.problem.kind !== 'unavailable') this.assignment = undefined;
    return this.problem.retryMs;
  }

  async #list(prefix: string, signal: AbortSignal): Promise<Lease[]> {
    const request = { prefix, pageSize: PAGE_SIZE, freshness: this.#source.freshness() };
    const leases: Lease[] = [];
    let pageToken = '';
    do {
      const { domains = [], nextPageToken = '' } = await this.#source.api.list({ ...request, pageToken }, signal);
      const own = domains.flatMap(({ lease }) => lease ?? []).filter((lease) => roleIn(this.name, lease) !== undefined);
      leases.push(...own);
      // An application may keep any number of other leases under such a prefix.
      pageToken = own.length === 0 ? '' : nextPageToken;
    } while (pageToken !== '');
    return leases;
  }
}
