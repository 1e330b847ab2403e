/** The live list of grants and ends. */
import type { Feed, FeedItem } from '../model/feed.js';
import type { Label } from '../model/format.js';
import type { Route } from '../model/route.js';
import type { Session } from '../model/session.js';
import { byId, type Child, h, render } from './dom.js';
import { badge, domainLink, emptyState, sentence, time, token, userText } from './parts.js';

const STATES = {
  connecting: { text: 'connecting', tone: 'warn' },
  live: { text: 'live', tone: 'good' },
  sampling: { text: 'sampled', tone: 'warn' },
} as const;

let shownFeed: Feed | undefined;

function isPressed(id: string): boolean {
  return byId(id).getAttribute('aria-pressed') === 'true';
}

export function renderFeed(session: Session): void {
  const { feed, follower, route } = session;
  // A paused list must not stay below the heading of other domains.
  if (feed !== shownFeed) byId('pause').setAttribute('aria-pressed', 'false');
  shownFeed = feed;
  render('feed-state', badge(stateOf(session)));
  const scope = route.domain !== '' ? route.domain : follower.prefix === '' ? 'All domains' : `${follower.prefix}…`;
  render('feed-scope', scope, follower.state === 'sampling' && ' · too many events to show them all');
  if (isPressed('pause')) return;
  const onlyLosses = isPressed('only-losses');
  const items = onlyLosses ? feed.losses : feed.all;
  render('feed-items', ...items.flatMap((item) => [line(route, item), !onlyLosses && item.afterGap && gap(item)]));
  render('feed-notice', items.length === 0 && notice(session, onlyLosses));
}

function stateOf({ follower, cluster }: Session): Label {
  if (isPressed('pause')) return { text: 'paused', tone: 'plain' };
  if (follower.problem !== undefined && follower.problem.kind !== 'unavailable') return { text: 'off', tone: 'plain' };
  return cluster.stale ? { text: 'stale', tone: 'warn' } : STATES[follower.state];
}

function line(route: Route, { id, label, domain, token: digits, holder, atUnixMs, note }: FeedItem): Element {
  return h(
    `li.event.${label.tone}`,
    { 'data-key': String(id) },
    h('div', {}, domainLink(route, domain), time(atUnixMs)),
    h('div', {}, h('span.what', {}, label.text), holder !== undefined && userText(holder), token(digits)),
    note !== '' && h('p.note', {}, userText(note)),
  );
}

function gap({ id }: FeedItem): Element {
  return h('li.gap', { 'data-key': `gap ${id}` }, 'events skipped');
}

function notice({ follower: { problem } }: Session, onlyLosses: boolean): Child {
  if (problem?.kind === 'denied')
    return emptyState('You may not watch these domains', 'The feed follows the prefix of the lease table.');
  if (problem !== undefined) return emptyState('No events', sentence(problem));
  return onlyLosses
    ? emptyState('No recent loss', 'Expiries and forced releases appear here.')
    : emptyState('No recent event', 'Grants and ends appear here as they happen.');
}
