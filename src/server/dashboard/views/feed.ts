/** The live list of grants and ends. */
import { type Feed, FEED_ROWS, type FeedItem } from '../model/feed.js';
import { duration, type Label, moment } from '../model/format.js';
import { gapText } from '../model/history.js';
import { LOSS_PERIOD_MS, type Losses } from '../model/losses.js';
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
  const { feed, follower, losses, route } = session;
  // A paused list must not stay below the heading of other domains.
  if (feed !== shownFeed) byId('pause').setAttribute('aria-pressed', 'false');
  shownFeed = feed;
  byId('only-losses').ariaPressed = String(losses !== undefined);
  render('feed-state', badge(stateOf(session)));
  const scope = route.domain !== '' ? route.domain : follower.prefix === '' ? 'All domains' : `${follower.prefix}…`;
  render('feed-scope', scope, follower.state === 'sampling' && ' · too many events to show them all');
  if (isPressed('pause')) return;
  const onlyLosses = losses !== undefined;
  const items = losses?.mergedWith(feed.losses) ?? feed.all;
  render('feed-items', ...items.flatMap((item) => [line(route, item), !onlyLosses && item.afterGap && gap(item)]));
  render('feed-notice', items.length === 0 && notice(session));
  render(
    'feed-limits',
    ...(losses === undefined ? [] : limitsOf(losses, items.length)).map((text) => h('p', {}, text)),
  );
}

function stateOf({ follower, cluster }: Session): Label {
  if (isPressed('pause')) return { text: 'paused', tone: 'plain' };
  if (follower.problem !== undefined && follower.problem.kind !== 'unavailable') return { text: 'off', tone: 'plain' };
  return cluster.stale ? { text: 'stale', tone: 'warn' } : STATES[follower.state];
}

function line(route: Route, { id, label, domain, token: digits, holder, atUnixMs, note }: FeedItem): Element {
  return h(
    `li.event.${label.tone}`,
    { 'data-key': id },
    h('div', {}, domainLink(route, domain), time(atUnixMs)),
    h('div', {}, h('span.what', {}, label.text), holder !== undefined && userText(holder), token(digits)),
    note !== '' && h('p.note', {}, userText(note)),
  );
}

function gap({ id }: FeedItem): Element {
  return h('li.gap', { 'data-key': `gap ${id}` }, 'events skipped');
}

/** Lists the reasons why a loss of the period may be missing from the `shown` ones. */
function limitsOf({ search, problem }: Losses, shown: number): string[] {
  if (problem !== undefined)
    return [`Losses may be missing, because the history could not be read. ${sentence(problem)}`];
  if (search === undefined) return ['Reading the history…'];
  const limits = search.gaps.map(gapText);
  if (shown === FEED_ROWS) limits.push(`Only the latest ${FEED_ROWS} losses are shown.`);
  else if (search.stoppedAt !== undefined)
    limits.push(`The history was searched only back to ${moment(search.stoppedAt)}. fencepost history reads further.`);
  return limits;
}

function notice({ follower: { problem }, losses }: Session): Child {
  if (problem?.kind === 'denied')
    return emptyState('You may not watch these domains', 'The feed follows the prefix of the lease table.');
  if (problem !== undefined) return emptyState('No events', sentence(problem));
  if (losses === undefined)
    return emptyState(
      'No event seen yet',
      "Grants and ends appear here as they happen. A domain's panel has earlier ones.",
    );
  const period = duration(LOSS_PERIOD_MS);
  return (
    losses.search && emptyState('No loss found', `Expiries and forced releases of the last ${period} appear here.`)
  );
}
