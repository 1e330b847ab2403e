/** The panel of the selected domain: its lease, its queue and its recent holders. */
import type { Domain, Metadata } from '../api/types.js';
import type { Cluster } from '../model/cluster.js';
import { forceReleaseCommand } from '../model/commands.js';
import { count, duration, moment, timeOf } from '../model/format.js';
import { type History, isHeld } from '../model/history.js';
import { hashOf, type Route } from '../model/route.js';
import type { Session } from '../model/session.js';
import { byId, type Child, h, render } from './dom.js';
import {
  badge,
  domainLink,
  elapsed,
  emptyState,
  fact,
  HELD_TOO_LONG,
  sentence,
  staleBadge,
  time,
  timeLeft,
  token,
  userText,
  vacancy,
} from './parts.js';
import { scheduleFacts } from './schedules.js';
import { timeline } from './timeline.js';

/** A lease may have thousands of labels, and each of 100 waiters as many. */
const MAX_LABELS = { lease: 50, waiter: 3 } as const;

export function renderDomain({ selection, selectedSchedules, cluster, route }: Session): void {
  byId('domain').hidden = selection === undefined;
  if (selection === undefined) return;
  const { name, domain, problem, history } = selection;
  render('domain-name', name);
  render('domain-state', staleBadge(cluster.stale || problem?.kind === 'unavailable'));
  byId('close-domain').setAttribute('href', hashOf({ ...route, domain: '' }));
  if (domain === undefined) {
    const title = problem?.kind === 'denied' ? 'You may not read this domain' : 'The domain could not be read';
    render('domain-body', problem === undefined ? emptyState('Loading…') : emptyState(title, sentence(problem)));
    return;
  }
  const { tenures = [], at } = history;
  if (at !== undefined) {
    // The present lease would be mistaken for the result.
    const title = h('h3', {}, `Holders in the minute from ${moment(at)}`);
    const back = h('p.footnote', {}, domainLink(route, name, 'Show the present lease and the recent holders'));
    render('domain-body', h('div.past', { id: 'history' }, title, ...timeline(history, cluster), back));
    return;
  }
  const slots = tenures
    .filter((tenure) => tenure.domain !== name && isHeld(tenure))
    .map((tenure) => h('li', {}, domainLink(route, tenure.domain)));
  const schedule = selectedSchedules?.of(name);
  const isScheduled = schedule !== undefined;
  render(
    'domain-body',
    h(
      'div.now',
      {},
      schedule &&
        h('div', { id: 'schedule', 'data-key': 'schedule' }, h('h3', {}, 'Schedule'), scheduleFacts(schedule)),
      h('div', { id: 'current' }, h('h3', {}, 'Lease'), facts(domain, slots, history, cluster, isScheduled)),
      h(
        'div',
        { id: 'queue' },
        h('h3', {}, isScheduled ? 'Replicas that wait for a run' : 'Queue'),
        ...queue(domain, route),
      ),
      ending(domain),
    ),
    h('div.past', { id: 'history' }, h('h3', {}, 'Recent holders'), ...timeline(history, cluster)),
  );
}

/** A semaphore has no lease of its own, so the panel links to the held `slots` in its history. */
function facts(
  domain: Domain,
  slots: readonly Element[],
  history: History,
  cluster: Cluster,
  isScheduled: boolean,
): Element {
  const now = cluster.activity?.nowUnixMs ?? 0;
  const when = (unixMs: string | undefined): Child[] => [
    time(timeOf(unixMs)),
    h('span.muted', {}, `, ${elapsed(unixMs, now) ?? ''} ago`),
  ];
  const { lease, coolDownLeftMs = 0 } = domain;
  if (lease === undefined && slots.length > 0) return h('dl.facts', {}, fact('Slots', h('ul.labels', {}, ...slots)));
  if (lease === undefined && (history.tenures === undefined || history.problem !== undefined))
    return h('dl.facts', {}, fact('State', 'This name has no lease of its own. Its slots have not been read.'));
  const latest = history.tenures?.[0];
  if (lease === undefined)
    return h(
      'dl.facts',
      {},
      fact('State', vacancy(domain, isScheduled)),
      coolDownLeftMs > 0 && fact('Time left', timeLeft(domain)),
      latest && !isHeld(latest) && fact('Last lease ended', ...when(latest.endedAtUnixMs)),
    );
  const { holder, ttlMs, minHoldMs = 0, metadata = {} } = lease;
  const isHeldTooLong = cluster.isHeldTooLong(domain.name, lease.grantedAtUnixMs);
  // The holder of such a lease is only one of its readers.
  const hasReaders = isOfAllReaders(domain);
  return h(
    'dl.facts',
    {},
    isHeldTooLong && fact('State', badge(HELD_TOO_LONG)),
    !hasReaders && fact('Holder', userText(holder)),
    lease.shared === true && fact('Shared', slots.length > 0 ? h('ul.labels', {}, ...slots) : 'yes'),
    fact(hasReaders ? 'Shared token' : 'Token', token(lease.token)),
    fact('Time left', timeLeft(domain, isHeldTooLong), h('span.muted', {}, ` of ${duration(ttlMs)}`)),
    !hasReaders && latest?.token === lease.token && fact('Principal', userText(latest.principal)),
    fact('Granted', ...when(lease.grantedAtUnixMs)),
    lease.lifeline && fact('Lifeline', lease.lifeline.explanation),
    minHoldMs > 0 && fact('Min. hold', duration(minHoldMs)),
    Object.keys(metadata).length > 0 && fact('Metadata', labels(metadata, MAX_LABELS.lease)),
  );
}

function isOfAllReaders({ name, lease }: Domain): boolean {
  return lease?.shared === true && !name.includes('#');
}

/** The page is read-only, so it shows the command. The readers of a shared lease are ended one by one, in their panels. */
function ending(domain: Domain): Child {
  const { lease } = domain;
  if (lease === undefined || isOfAllReaders(domain)) return undefined;
  return h(
    'div',
    { id: 'ending' },
    h('h3', {}, 'End this lease'),
    h('code', {}, forceReleaseCommand(lease)),
    h('p.muted.footnote', {}, 'The holder may keep working until it learns of the loss.'),
  );
}

function labels(metadata: Metadata, limit: number): Element {
  const pairs = Object.entries(metadata);
  return h(
    'ul.labels',
    {},
    ...pairs
      .slice(0, limit)
      .map(([key, value]) => h('li', {}, h('span.muted', {}, userText(key)), ' ', userText(value))),
    pairs.length > limit && h('li', {}, `${count(pairs.length - limit)} more`),
  );
}

function queue({ name, waiters = [], queueLength = 0 }: Domain, route: Route): Child[] {
  const [semaphore = name, slot] = name.split('#');
  if (slot !== undefined) return [h('p.muted', {}, 'Waiters queue for ', domainLink(route, semaphore))];
  if (queueLength === 0) return [h('p.muted', {}, 'No request is waiting.')];
  const items = waiters.map(({ holder, metadata = {}, queuedAtUnixMs }) =>
    h(
      'li',
      {},
      h('div', {}, userText(holder), h('span.muted', {}, 'since ', time(timeOf(queuedAtUnixMs)))),
      Object.keys(metadata).length > 0 && labels(metadata, MAX_LABELS.waiter),
    ),
  );
  return [
    h('ol.waiters', { tabindex: '0', 'aria-label': 'Waiters, next first' }, ...items),
    queueLength > waiters.length && h('p.muted', {}, `${count(queueLength - waiters.length)} more are waiting.`),
  ];
}
