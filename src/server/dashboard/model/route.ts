/** The state that the URL's fragment holds, so that a view can be bookmarked and shared. */
import { LIST_SORTS, type ListSort } from '../../../base/list-query.js';
import { utcMinute } from './local-time.js';

/** A link must mean the same time in every zone. */
const UTC_MINUTE = /^\d{4}-\d\d-\d\dT\d\d:\d\dZ$/;

/** The order and the filters that the server applies. A part that is not set is undefined. */
export interface Filters {
  readonly sort?: ListSort | undefined;
  readonly waiting?: true | undefined;
  readonly principal?: string | undefined;
}

/** An empty string means that the part is not set. */
export interface Route extends Filters {
  /** The prefix that the server filters by. */
  readonly prefix: string;
  /** A part of a domain or holder, which the page scans for. */
  readonly contains: string;
  /** The selected domain. */
  readonly domain: string;
  /** The start of the minute for which the domain's holders are shown, in Unix milliseconds. */
  readonly at?: number | undefined;
}

/** Parses a fragment such as `#prefix=orders/`. Unknown parts are ignored. */
export function parseRoute(hash: string): Route {
  const parts = new URLSearchParams(hash.replace(/^#/, ''));
  const part = (name: keyof Route): string => parts.get(name) ?? '';
  const at = UTC_MINUTE.test(part('at')) ? Date.parse(part('at')) : NaN;
  return {
    prefix: part('prefix'),
    contains: part('contains'),
    domain: part('domain'),
    at: at > 0 ? at : undefined,
    sort: LIST_SORTS.find((each) => each === part('sort')),
    waiting: part('waiting') === 'true' || undefined,
    principal: part('principal') || undefined,
  };
}

/** Returns the fragment of `route`, with its `#`. Slashes stay readable. */
export function hashOf({ prefix, contains, domain, at, sort, waiting, principal = '' }: Route): string {
  const parts = Object.entries({
    prefix,
    contains,
    principal,
    waiting: waiting ? 'true' : '',
    sort: sort ?? '',
    domain,
    at: at === undefined || domain === '' ? '' : utcMinute(at),
  }).filter(([, value]) => value !== '');
  // A bare `#` would scroll to the top.
  return `#${new URLSearchParams(parts).toString().replaceAll('%2F', '/') || 'all'}`;
}

/** Whether the server sorts or filters by more than the prefix. */
export function hasFilters({ sort, waiting, principal }: Filters): boolean {
  return (sort ?? waiting ?? principal) !== undefined;
}
