/** A domain's recent tenures, as bars on a time axis and as a table. */
import { clock, duration } from '../model/format.js';
import { type History, isHeld, type Tenure } from '../model/history.js';
import { type Child, h } from './dom.js';
import { badge, blank, time, token, userText } from './parts.js';

/** The timeline shows the most recent holders that fit. The table also lists the tenures of the others. */
const MAX_LANES = 6;
const TICKS = [0, 0.25, 0.5, 0.75, 1];
const MIN_SPAN_MS = 4_000;

/** `now` is the node's wall clock, in Unix milliseconds. */
export function timeline({ tenures, incomplete }: History, now: number): Child[] {
  const gaps = incomplete && h('p.muted.footnote', {}, 'Some events were skipped or are no longer retained.');
  if (tenures.length === 0) return [h('p.muted', {}, 'The node retains no grant of this domain.')];
  // The node's clock was read up to one poll ago, so an event may be newer.
  const latest = Math.max(now, ...tenures.map(({ from, to }) => to ?? from ?? 0));
  return [lanes(tenures, latest), table(tenures, latest), gaps];
}

function endOf(tenure: Tenure, now: number): number | undefined {
  return isHeld(tenure) ? now : tenure.to;
}

function lanes(tenures: readonly Tenure[], now: number): Child {
  const byHolder = new Map<string, (Tenure & { from: number })[]>();
  for (const tenure of tenures.toReversed()) {
    const { holder, from } = tenure;
    if (holder === undefined || from === undefined) continue;
    if (!byHolder.has(holder) && byHolder.size === MAX_LANES) break;
    byHolder.set(holder, [...(byHolder.get(holder) ?? []), { ...tenure, from }]);
  }
  const shown = [...byHolder.values()].flat();
  if (shown.length === 0) return undefined;
  // The axis ends with the last tenure, so the history of a domain that has long been free stays readable.
  const end = Math.max(...shown.map((tenure) => endOf(tenure, now) ?? tenure.from));
  const start = Math.min(end - MIN_SPAN_MS, ...shown.map(({ from }) => from));
  const share = (ms: number): string => (Math.max(0, ms) / (end - start)).toFixed(4);
  const bar = (tenure: Tenure & { from: number }): Element => {
    const to = endOf(tenure, now);
    const length = to === undefined ? 'end time unknown' : duration(to - tenure.from);
    return h(`i.bar.${tenure.outcome.tone}${to === undefined ? '.open' : ''}`, {
      'data-key': `${tenure.domain} ${tenure.token}`,
      title: `token ${tenure.token}, ${tenure.outcome.text}, ${length}`,
      '--at': share(tenure.from - start),
      '--share': share((to ?? tenure.from) - tenure.from),
    });
  };
  return h(
    'div.timeline',
    { role: 'img', 'aria-label': 'The tenures of the following table on a time axis' },
    ...[...byHolder]
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([holder, own]) =>
        h('div.lane', { 'data-key': holder }, userText(holder), h('div.track', {}, ...own.toReversed().map(bar))),
      ),
    h('div.axis', {}, ...TICKS.map((tick) => h('span', {}, clock(start + tick * (end - start))))),
  );
}

function table(tenures: readonly Tenure[], now: number): Element {
  const row = (tenure: Tenure): Element => {
    const { domain, holder, from, outcome, note } = tenure;
    const to = endOf(tenure, now);
    return h(
      'tr',
      { 'data-key': `${domain} ${tenure.token}` },
      h('td', {}, holder === undefined ? blank('The grant is no longer retained.') : userText(holder)),
      h('td.wide-only', { title: domain }, token(tenure.token)),
      h('td.wide-only', {}, time(from)),
      h('td', {}, from === undefined || to === undefined ? blank('The time is not known.') : duration(to - from)),
      h('td', {}, badge(outcome), note !== '' && h('span.muted', {}, ' ', userText(note))),
    );
  };
  const columns = [
    h('th', {}, 'Holder'),
    h('th.wide-only', {}, 'Token'),
    h('th.wide-only', {}, 'Granted'),
    h('th', {}, 'Held for'),
    h('th', {}, 'Outcome'),
  ];
  return h(
    'div.tenures',
    { tabindex: '0', role: 'group', 'aria-label': 'Tenures, newest first' },
    h('table', {}, h('thead', {}, h('tr', {}, ...columns)), h('tbody', {}, ...tenures.toReversed().map(row))),
  );
}
