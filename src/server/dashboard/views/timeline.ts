/** A domain's recent tenures and the gaps in their record, as bars on a time axis and as a table. */
import type { Tenure } from '../api/types.js';
import type { HistoryGap } from '../generated/v1.js';
import type { Cluster } from '../model/cluster.js';
import { historyCommand } from '../model/commands.js';
import { noteOf } from '../model/feed.js';
import { duration, type Label, moment, timeOf } from '../model/format.js';
import { gapText, type History, isHeld, tenureLabel, wasNeverReceived } from '../model/history.js';
import { MINUTE_MS } from '../model/local-time.js';
import { type Child, h } from './dom.js';
import { badge, HELD_TOO_LONG, sentence, time, token, userText } from './parts.js';

/** The timeline shows the most recent holders that fit. The table also lists the tenures of the others. */
const MAX_LANES = 6;
const TICKS = [0, 0.25, 0.5, 0.75, 1];
const MIN_SPAN_MS = 4_000;
/** The longest vacancy at the end of the axis, as a multiple of the time that the tenures span. */
const MAX_VACANCY = 4;
/** Only a leader ends a lease, so without one a lease stays in the history although its holder may have lost it. */
const UNCONFIRMED: Label = { text: 'unconfirmed', tone: 'warn' };

/** A tenure with its times in Unix milliseconds. A live one lasts until now, or as long as the page could confirm it. */
interface Span extends Tenure {
  readonly from: number;
  readonly to: number;
  readonly outcome: Label;
}

export function timeline(history: History, cluster: Cluster): Child[] {
  const { name, at, tenures, gaps, hasMore, problem } = history;
  const now = cluster.activity?.nowUnixMs ?? 0;
  if (at !== undefined && at > now)
    return [h('p.muted', {}, `This time is in the future. The node's clock shows ${moment(now)}.`)];
  const failure = problem && h('p.muted.footnote', {}, `The history could not be read. ${sentence(problem)}`);
  if (tenures === undefined) return [failure ?? h('p.muted', {}, 'Loading…')];
  const spans = tenures.map((tenure): Span => {
    const from = Number(tenure.grantedAtUnixMs);
    if (isHeld(tenure) && cluster.stale)
      return { ...tenure, from, to: Math.max(from, cluster.confirmedAt ?? from), outcome: UNCONFIRMED };
    const isHeldTooLong = isHeld(tenure) && cluster.isHeldTooLong(tenure.domain, tenure.grantedAtUnixMs);
    const outcome = isHeldTooLong ? HELD_TOO_LONG : tenureLabel(tenure);
    // The node's clock was read up to one poll ago, so a grant may be newer.
    return { ...tenure, from, to: Math.max(from, timeOf(tenure.endedAtUnixMs) ?? now), outcome };
  });
  // An empty track means that nobody held the domain, so it must not cover a later time than the query.
  const knownUntil = cluster.stale ? (cluster.confirmedAt ?? 0) : now;
  const readUntil = at === undefined ? knownUntil : Math.min(knownUntil, at + MINUTE_MS);
  return [
    spans.length === 0 ? h('p.muted', {}, noTenure(history)) : lanes(spans, gaps, readUntil),
    spans.length + gaps.length > 0 && table(spans, gaps),
    hasMore && h('p.muted.footnote', {}, 'For further tenures, run ', h('code', {}, historyCommand(name, at)), '.'),
    failure,
  ];
}

function noTenure({ at, gaps, hasMore }: History): string {
  if (at === undefined) return 'No tenure of this domain was found.';
  const isComplete = gaps.length === 0 && !hasMore;
  return isComplete
    ? 'Nobody held this domain in that minute.'
    : 'It is not known whether anybody held this domain in that minute.';
}

function lanes(spans: readonly Span[], gaps: readonly HistoryGap[], readUntil: number): Element {
  const byHolder = new Map<string, Span[]>();
  for (const span of spans) {
    if (!byHolder.has(span.holder) && byHolder.size === MAX_LANES) break;
    byHolder.set(span.holder, [span, ...(byHolder.get(span.holder) ?? [])]);
  }
  const shown = [...byHolder.values()].flat();
  const last = Math.max(...shown.map(({ to }) => to));
  const start = Math.min(last - MIN_SPAN_MS, ...shown.map(({ from }) => from));
  // A missed run shows as a vacancy, but the tenures of a domain that has long been free must stay readable.
  const end = Math.max(last, Math.min(readUntil, last + MAX_VACANCY * (last - start)));
  const share = (ms: number): string => (ms / (end - start)).toFixed(4);
  const bar = (kind: string, from: number, to: number, title: string): Element =>
    h(`i.${kind}`, { title, '--at': share(from - start), '--share': share(to - from) });
  const tenureBar = (span: Span): Element =>
    bar(`bar.${span.outcome.tone}`, span.from, span.to, `token ${span.token}, ${span.outcome.text}, ${heldFor(span)}`);
  const gapBar = (gap: HistoryGap): Child => {
    const from = Math.max(start, timeOf(gap.fromUnixMs) ?? start);
    const to = Math.min(end, timeOf(gap.toUnixMs) ?? end);
    return from < to && bar('unknown', from, to, gapText(gap));
  };
  return h(
    'div.timeline',
    { role: 'img', 'aria-label': 'The tenures of the following table on a time axis' },
    ...[...byHolder]
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([holder, own]) =>
        h(
          'div.lane',
          { 'data-key': holder },
          userText(holder),
          h('div.track', {}, ...gaps.map(gapBar), ...own.map(tenureBar)),
        ),
      ),
    h('div.axis', {}, ...TICKS.map((tick) => h('span', {}, moment(start + tick * (end - start))))),
  );
}

function heldFor(span: Span): string {
  if (span.outcome === UNCONFIRMED) return 'unknown';
  return wasNeverReceived(span) ? 'never' : duration(span.to - span.from);
}

function tenureRow(span: Span): Element {
  const { domain, holder, principal, from, outcome } = span;
  const note = noteOf(span);
  return h(
    'tr',
    { 'data-key': `${domain} ${span.token}` },
    h('td', {}, userText(holder), h('div.detail', {}, userText(principal))),
    h('td.grant', { title: domain }, token(span.token)),
    h('td.grant', {}, time(from)),
    h('td', {}, heldFor(span)),
    h('td.outcome', {}, badge(outcome), note !== '' && h('span.muted', {}, ' ', userText(note))),
  );
}

function table(spans: readonly Span[], gaps: readonly HistoryGap[]): Element {
  const columns = [
    h('th', {}, 'Holder, principal'),
    h('th.wide-only', {}, 'Token'),
    h('th.wide-only', {}, 'Granted'),
    h('th', {}, 'Held for'),
    h('th', {}, 'Outcome'),
  ];
  const gapRow = (gap: HistoryGap): Element =>
    h(
      'tr.missing',
      {},
      h('td.muted', { colspan: String(columns.length) }, badge({ text: 'gap', tone: 'plain' }), ' ', gapText(gap)),
    );
  const rows = [
    ...spans.map((span) => ({ end: timeOf(span.endedAtUnixMs), row: tenureRow(span) })),
    ...gaps.map((gap) => ({ end: timeOf(gap.toUnixMs), row: gapRow(gap) })),
  ].sort((a, b) => (b.end ?? Number.MAX_SAFE_INTEGER) - (a.end ?? Number.MAX_SAFE_INTEGER));
  return h(
    'div.tenures',
    { tabindex: '0', role: 'group', 'aria-label': 'Tenures, newest first' },
    h('table', {}, h('thead', {}, h('tr', {}, ...columns)), h('tbody', {}, ...rows.map(({ row }) => row))),
  );
}
