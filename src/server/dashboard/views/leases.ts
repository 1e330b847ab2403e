/** The table of leases, with its search status and page buttons. */
import type { Lease } from '../api/types.js';
import type { Cluster } from '../model/cluster.js';
import { count } from '../model/format.js';
import type { LeasePage, Row } from '../model/lease-page.js';
import { hasFilters, hashOf, type Route } from '../model/route.js';
import type { Schedules } from '../model/schedules.js';
import type { Session } from '../model/session.js';
import { byId, type Child, h, render } from './dom.js';
import {
  badge,
  blank,
  domainLink,
  elapsed,
  emptyState,
  HELD_TOO_LONG,
  prefixLink,
  sentence,
  staleBadge,
  timeLeft,
  token,
  userText,
  vacancy,
} from './parts.js';

const DOMAIN = /^[\w.~:@+=-]+(\/[\w.~:@+=-]+)*(#\d+)?$/;
const SCAN_ACTIONS = { running: 'Stop', stopped: 'Continue', done: 'Search again' } as const;

export function renderLeases({ page, route, earlierPages, cluster, schedules }: Session): void {
  const { rows, scan, problem } = page;
  // The previous rows stay until the new ones arrive, so that the page does not jump.
  const loading = rows === undefined && problem === undefined;
  byId('leases').setAttribute('aria-busy', String(loading || scan === 'running'));
  render('leases-state', staleBadge(cluster.stale || problem?.kind === 'unavailable'));
  const own = (cluster.status?.caller?.readablePrefixes ?? []).filter((prefix) => prefix !== '');
  byId('own-prefixes').hidden = own.length === 0;
  render(
    'own-prefixes',
    'Your prefixes:',
    ...own.map((prefix) =>
      page.prefixes.length === 1 && prefix === page.prefixes[0] ? h('b', {}, prefix) : prefixLink(route, prefix),
    ),
  );
  // A filter can take seconds, and other rows must not pass for its result.
  if (!loading || hasFilters(page.query)) {
    render('lease-rows', ...(rows ?? []).map((domain) => row(route, domain, page, cluster, schedules)));
    render('lease-notice', notice(page, route));
  }
  render('page-status', statusOf(page, earlierPages.length + 1));
  byId('scan').hidden = scan === undefined;
  if (scan !== undefined) render('scan', SCAN_ACTIONS[scan]);
  // A `disabled` button would lose the keyboard focus at every page turn.
  byId('previous').setAttribute('aria-disabled', String(earlierPages.length === 0));
  byId('next').setAttribute('aria-disabled', String(page.next === ''));
}

/** A long name wraps after a slash where it can. */
function wrappingLink(route: Route, name: string): Element {
  const link = domainLink(route, name, '');
  link.replaceChildren(...name.split(/(?<=\/)/).flatMap((part) => [part, h('wbr')]));
  return link;
}

function holder(route: Route, domain: Row, page: LeasePage, isScheduled: boolean): Element {
  const { name, lease, isSemaphore = false } = domain;
  if (lease?.shared === true && !name.includes('#'))
    return h('span.badge.accent', {}, prefixLink(route, `${name}#`, 'shared by readers'));
  const use = page.semaphores.find((each) => each.name === name);
  if (!isSemaphore && lease !== undefined) return userText(lease.holder);
  if (!isSemaphore && use === undefined)
    return page.mayHaveSlots(domain) && !isScheduled
      ? badge({ text: 'holders unknown', tone: 'plain' })
      : vacancy(domain, isScheduled);
  const text = use === undefined ? 'slots' : `${count(use.taken ?? 0)} of ${count(use.slots)} slots taken`;
  return h('span.badge.accent', {}, prefixLink(route, `${name}#`, text));
}

/** Marks a holder that may be dead. The domain's panel has the explanation too. */
function lifelineBadge(lease: Lease | undefined): Child {
  const { state, explanation } = lease?.lifeline ?? {};
  if (state === undefined || state === 'LIFELINE_STATE_OPEN') return undefined;
  const text = state === 'LIFELINE_STATE_MISSING' ? 'no lifeline' : 'lifeline closed';
  return h('div', { title: explanation }, badge({ text, tone: 'bad' }));
}

function row(route: Route, domain: Row, page: LeasePage, cluster: Cluster, schedules: Schedules): Element {
  const now = cluster.activity?.nowUnixMs ?? 0;
  const { name, lease, queueLength = 0 } = domain;
  const { principal = '', waitingSinceUnixMs, possibleDeadlock = false } = domain.details ?? {};
  const grantedAtUnixMs = lease?.grantedAtUnixMs ?? domain.oldestSlotUnixMs;
  const isHeldTooLong = cluster.isHeldTooLong(name, grantedAtUnixMs);
  const isScheduled = schedules.of(name) !== undefined;
  // A replica waits for as long as its next run is away, so that time shows no problem.
  const wait = isScheduled ? undefined : elapsed(waitingSinceUnixMs, now);
  const queue = isScheduled
    ? h('span.badge.plain', {}, `${count(queueLength)} ready`)
    : h('span.badge.accent', {}, `${count(queueLength)} waiting`);
  return h(
    name === route.domain ? 'tr.selected' : 'tr',
    { 'data-key': name },
    h('th', { scope: 'row' }, wrappingLink(route, name)),
    h(
      'td.holder',
      {},
      holder(route, domain, page, isScheduled),
      possibleDeadlock && h('div', {}, badge({ text: 'possible deadlock', tone: 'bad' })),
      isHeldTooLong && h('div', {}, badge(HELD_TOO_LONG)),
      lifelineBadge(lease),
    ),
    h('td.fencing', {}, lease === undefined ? blank() : token(lease.token)),
    h('td.time-left', {}, timeLeft(domain, isHeldTooLong)),
    h(
      'td.number.queue',
      {},
      queueLength === 0 ? blank() : queue,
      wait !== undefined && h('div.detail', { title: 'The longest wait' }, `for ${wait}`),
    ),
    h(
      'td.age',
      {},
      elapsed(grantedAtUnixMs, now) ?? blank(),
      principal !== '' && h('div.detail', {}, h('a', { href: hashOf({ ...route, principal }) }, userText(principal))),
    ),
  );
}

function notice({ rows, problem, scan, sortedLimit, prefixes, query }: LeasePage, route: Route): Child {
  const { prefix, contains, after } = query;
  if (problem?.kind === 'denied') return emptyState('You may not list this prefix', sentence(problem));
  if (rows === undefined)
    return problem === undefined
      ? emptyState('Searching…')
      : emptyState('The leases could not be read', sentence(problem));
  if (rows.length > 0) return undefined;
  if (scan === 'running' || scan === 'stopped' || sortedLimit !== undefined) return emptyState('No match so far');
  if (after !== '') return emptyState('No further leases');
  if (prefix === '' && contains === '' && !hasFilters(query))
    return emptyState('No lease is held', 'Take one with ', h('code', {}, 'fencepost acquire orders/eu'), '.');
  const withWaiters = hashOf({ ...route, contains: '', waiting: true });
  // A free domain is not listed, but it may have a history.
  return emptyState(
    'No lease matches',
    !prefixes.includes('') && `The search covered only ${prefixes.join(', ')}. `,
    scan === 'done' && 'A search of this size does not repeat by itself. ',
    contains !== '' &&
      h(
        'span',
        {},
        'The names of waiters are not searched. ',
        h('a', { href: withWaiters }, 'Show the domains with waiters'),
        '. ',
      ),
    DOMAIN.test(prefix) && domainLink(route, prefix, `Show the recent holders of ${prefix}`),
  );
}

function statusOf({ scan, scanned, sortedLimit, query }: LeasePage, number: number): string {
  if (sortedLimit !== undefined)
    return `Page ${number} · covers only the first ${count(sortedLimit)} domains in this order`;
  if (query.sort === 'wait' || query.sort === 'queue') return `Page ${number} · only domains with waiters`;
  if (scan === 'running') return `Searching… ${count(scanned)} domains read`;
  if (scan === 'stopped') return `Stopped after ${count(scanned)} domains`;
  return query.contains === '' || hasFilters(query)
    ? `Page ${number}`
    : `Page ${number} · ${count(scanned)} domains searched`;
}
