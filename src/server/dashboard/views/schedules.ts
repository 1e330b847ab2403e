/** The table of schedules, and the schedule in a domain's panel. */
import type { Schedule } from '../api/types.js';
import type { RunEnd } from '../generated/v1.js';
import { count, timeOf } from '../model/format.js';
import type { Route } from '../model/route.js';
import { needsAttention, scheduleLabel, timingText } from '../model/schedules.js';
import type { Session } from '../model/session.js';
import { byId, type Child, h, render } from './dom.js';
import { badge, blank, domainLink, fact, staleBadge, time, userText } from './parts.js';

/** The page is drawn up to ten times a second, so the table stays short. */
const MAX_ROWS = 50;

export function renderSchedules({ schedules: { all, hasMore, problem }, cluster, route }: Session): void {
  byId('schedules').hidden = all.length === 0;
  const troubled = all.filter(needsAttention).length;
  render(
    'schedules-state',
    troubled > 0 && badge({ text: `${count(troubled)} ${troubled === 1 ? 'needs' : 'need'} attention`, tone: 'bad' }),
    staleBadge(cluster.stale || problem !== undefined),
  );
  render('schedule-rows', ...all.slice(0, MAX_ROWS).map((schedule) => row(route, schedule)));
  byId('schedules-more').hidden = all.length <= MAX_ROWS && !hasMore;
}

function row(route: Route, schedule: Schedule): Element {
  const { domain, explanation = '', run, lastSuccess, lastError, nextDueAtUnixMs } = schedule;
  return h(
    'tr',
    { 'data-key': domain },
    h('th', { scope: 'row' }, domainLink(route, domain), h('div.detail', {}, timingText(schedule))),
    h('td', {}, badge(scheduleLabel(schedule)), h('div.detail', {}, h('bdi', {}, explanation))),
    h('td.wide-only', {}, lastSuccess === undefined ? 'never' : time(timeOf(lastSuccess.atUnixMs))),
    h('td.number.wide-only', {}, run === undefined ? blank() : count(run.attempt ?? 1)),
    h(
      'td.wide-only',
      {},
      lastError === undefined ? blank() : time(timeOf(lastError.atUnixMs)),
      lastError && h('div.detail', {}, userText(lastError.note ?? '')),
    ),
    h('td.wide-only', {}, time(timeOf(nextDueAtUnixMs))),
  );
}

/** Describes the schedule of the selected domain. */
export function scheduleFacts(schedule: Schedule): Element {
  const { explanation = '', run, lastSuccess, lastError, lastSkip, nextDueAtUnixMs } = schedule;
  return h(
    'dl.facts',
    {},
    fact('State', badge(scheduleLabel(schedule)), ' ', h('bdi', {}, explanation)),
    fact('Runs', timingText(schedule)),
    run && fact('Attempt', `${count(run.attempt ?? 1)} at the run of `, time(timeOf(run.dueAtUnixMs))),
    fact('Success', ...(lastSuccess === undefined ? ['never'] : runEnd(lastSuccess))),
    lastError && fact('Last error', ...runEnd(lastError)),
    lastSkip && fact('Last skip', ...runEnd(lastSkip)),
    fact('Next due', time(timeOf(nextDueAtUnixMs))),
  );
}

function runEnd({ dueAtUnixMs, atUnixMs, by = '', note = '' }: RunEnd): Child[] {
  return [
    time(timeOf(atUnixMs)),
    note !== '' && h('span', {}, ', ', userText(note)),
    h('div.muted', {}, 'by ', userText(by), ', for the run of ', time(timeOf(dueAtUnixMs))),
  ];
}
