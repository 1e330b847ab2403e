import { describe, expect, it } from 'vitest';
import type { Answer } from '../../../src/base/api.js';
import { SCHEDULE_VERSION } from '../../../src/base/cluster-version.js';
import type { Domain } from '../../../src/base/ids.js';
import type { ScheduleOutcome, ScheduleView } from '../../../src/base/schedules.js';
import { errorWith, type FencepostError } from '../../../src/client/errors.js';
import { domainAnswer } from '../../support/answers.js';
import { type Replies, run } from '../kit.js';

const DUE = Date.UTC(2026, 11, 1);
const NEXT = DUE + 86_400_000;
const IDLE: ScheduleView = {
  domain: 'jobs/a' as Domain,
  spec: { cron: '', timeZone: '', everyMs: 5_400_000, latestOnly: true },
  state: 'idle',
  explanation: 'The next run is due in 1h0m.',
  run: undefined,
  nextDueAtUnixMs: NEXT,
  late: false,
  replicas: 2,
  lastSuccess: { dueAtUnixMs: DUE, atUnixMs: DUE + 1_500, by: 'w1', note: '' },
  lastError: undefined,
  lastSkip: undefined,
};
const FAILING: ScheduleView = {
  ...IDLE,
  domain: 'jobs/b' as Domain,
  spec: { cron: '0 0 * * *', timeZone: 'UTC', everyMs: 0, latestOnly: false },
  state: 'retrying',
  explanation: 'See the log of w\u001b[31m.',
  run: { dueAtUnixMs: DUE, attempt: 3 },
  lastSuccess: undefined,
  lastError: { dueAtUnixMs: DUE, atUnixMs: DUE + 4_000, by: 'w\u001b[31m', note: 'failed with exit code 3' },
};

/** A cluster with both schedules, each on its own page. */
function cluster(outcome: ScheduleOutcome | FencepostError = 'done', version = SCHEDULE_VERSION): Replies {
  return (call) => {
    if (call.type === 'listSchedules') {
      const matches = (domain: string) => (call.exact ? domain === call.prefix : domain.startsWith(call.prefix));
      const left = [IDLE, FAILING].filter(({ domain }) => matches(domain) && domain > call.after);
      return { type: call.type, schedules: left.slice(0, 1), next: left.length > 1 ? IDLE.domain : '' };
    }
    if (call.type === 'get') return domainAnswer(call.domain);
    if (call.type === 'list') return { type: call.type, domains: [], next: '' };
    if (call.type === 'getHistory') return { type: call.type, tenures: [], gaps: [], nextPageToken: '' };
    if (call.type === 'getStatus') return { type: call.type, clusterVersion: { current: version } } as Answer;
    return typeof outcome === 'string' ? { type: 'changeSchedule', outcome, dueAtUnixMs: DUE } : outcome;
  };
}

describe('schedule', () => {
  it('lists all pages, with problems first', async () => {
    const lines = (await run('schedule list', cluster())).out.split('\n');
    expect(lines).toEqual([
      expect.stringMatching(/^DOMAIN +SCHEDULE +STATE +LAST SUCCESS +ATTEMPT +LAST ERROR +NEXT DUE$/),
      expect.stringMatching(
        /^jobs\/b +0 0 \* \* \* \(UTC\) +FAILING \(retrying\) +never +3 +failed with exit code 3, /,
      ),
      expect.stringMatching(/^jobs\/a +every 90m, latest only +idle +2026-/),
      '1 schedule needs attention. See fencepost schedule show jobs/b',
    ]);
    const json = JSON.parse((await run('schedule list jobs/b --json', cluster())).out) as unknown;
    expect(json).toEqual({ ...FAILING, problem: 'failing', lastSuccess: null, lastSkip: null });
  });

  it("shows the server's explanation, with a holder's control characters escaped", async () => {
    const { code, out } = await run('schedule show jobs/b', cluster());
    expect(code).toBe(0);
    expect(out).toMatch(/^why +See the log of w\\u001b\[31m\.$/m);
    expect(out).toMatch(/^last error .* by w\\u001b\[31m, for the run of .*: failed with exit code 3$/m);
  });

  it('does not take a longer name for the domain', async () => {
    const result = await run('schedule show jobs', cluster());
    expect(result).toMatchObject({ code: 1, out: expect.stringContaining('has no schedule') as string });
  });

  it.each([
    ['trigger jobs/a --yes', { action: 'trigger', dueAtUnixMs: NEXT }],
    ['skip jobs/b --note bad', { action: 'skip', dueAtUnixMs: DUE, note: 'bad' }],
    ['skip jobs/a --note holiday --yes', { action: 'skip', dueAtUnixMs: NEXT }],
    ['skip jobs/b --all --note bad', { action: 'skip_all' }],
    ['delete jobs/b --note gone', { action: 'delete', note: 'gone' }],
  ])('names the run that it has read in %s', async (line, change) => {
    const { code, calls } = await run(`schedule ${line}`, cluster());
    expect(code).toBe(0);
    expect(calls).toMatchObject([{ type: 'listSchedules' }, { type: 'changeSchedule', ...change }]);
  });

  it.each<[string, ScheduleOutcome, string]>([
    ['trigger jobs/a', 'done', 'repeat this with --yes'],
    ['skip jobs/a --note x', 'done', 'repeat this with --yes'],
    ['skip jobs/a --all --note x', 'done', 'no run is due'],
    ['skip jobs/b --note x', 'other_run', 'see fencepost schedule show jobs/b'],
    ['skip jobs/b --note x', 'in_use', 'fencepost force-release'],
    ['delete jobs/b --note x', 'in_use', 'stop all that fencepost get jobs/b shows'],
    ['trigger jobs/c', 'done', 'fencepost schedule list'],
  ])('names the next step if %s changes nothing (%s)', async (line, outcome, step) => {
    const { code, out } = await run(`schedule ${line}`, cluster(outcome));
    expect(code).toBe(1);
    expect(out).toContain(step);
  });

  it('warns against a repetition after an unknown outcome', async () => {
    const lost = errorWith('TIMED_OUT', 'late');
    const { code, err } = await run('schedule skip jobs/b --note x', cluster(lost));
    expect(code).toBe(3);
    expect(err).toContain('before you repeat it');
  });

  it.each([
    ['skip jobs/a', '--note is missing'],
    ['delete jobs/a --all --note x', '--all applies only to skip'],
    ['pause jobs/a', 'the subcommand must be one of'],
    ['run jobs/a -- true', 'give either --cron with --time-zone, or --every'],
    ['run jobs/a --cron @daily -- true', '--cron needs --time-zone'],
    ['run jobs/a --every 1h --time-zone UTC -- true', '--every has no time zone'],
    ['run jobs/a --every 1ms -- true', '--every must be from 100 ms'],
    ['run jobs/a --every 1h', 'the program is missing'],
  ])('sends nothing for %s', async (line, message) => {
    const result = await run(`schedule ${line}`, cluster());
    expect(result).toMatchObject({ code: 2, calls: [] });
    expect(result.err).toContain(message);
  });
});

describe.each(['get', 'history'])('%s', (command) => {
  it('points to the schedule of a domain that nobody holds', async () => {
    expect((await run(`${command} jobs/b`, cluster())).out).toContain('fencepost schedule show jobs/b');
    expect((await run(`${command} jobs/c`, cluster())).out).not.toContain('schedule');
  });

  it('does not ask a cluster whose version has no schedules', async () => {
    const { calls } = await run(`${command} jobs/b`, cluster('done', SCHEDULE_VERSION - 1));
    expect(calls.map(({ type }) => type)).not.toContain('listSchedules');
  });
});
