import { expect, it } from 'vitest';
import type { GetHistoryAnswer, TenureView } from '../../../src/base/history.js';
import { type Replies, run } from '../kit.js';

const AT = Date.parse('2020-05-04T03:12Z');
const LIVE: TenureView = {
  domain: 'job',
  token: 7,
  sharedToken: 0,
  holder: 'w1',
  principal: 'token:app',
  grantedAtUnixMs: AT - 1_000,
  endedAtUnixMs: 0,
  endedRevision: 0,
  reason: '',
  by: '',
  note: '',
};
const ENDED = {
  ...LIVE,
  endedAtUnixMs: AT + 90_000,
  endedRevision: 9,
  reason: 'force_released',
  by: 'ann',
  note: 'hung',
};
const GAPS = [{ fromUnixMs: 0, toUnixMs: AT, reason: 'pruned' }];

function pages(...rest: Partial<GetHistoryAnswer>[]): Replies {
  return () => ({
    type: 'getHistory',
    tenures: [],
    gaps: [],
    ...rest.shift(),
    nextPageToken: rest.length > 0 ? '1:' : '',
  });
}

it('shows the holder of a minute once, without gaps that cannot matter', async () => {
  const { out, calls } = await run(
    'history job --at 2020-05-04T03:12Z',
    pages({ tenures: [LIVE] }, { gaps: GAPS }, { tenures: [ENDED] }),
  );
  expect(calls[0]).toMatchObject({ domain: 'job', sinceUnixMs: AT, untilUnixMs: AT + 59_999 });
  expect(out.split('\n').slice(2).join('\n')).toMatch(/^job +7 +w1 +token:app .* 1m31s +force-released by ann: hung$/);
});

it.each(['withdrawn', 'left_queue'])('does not show a grant that ended as %s as held', async (reason) => {
  const { out } = await run('history job', pages({ tenures: [{ ...ENDED, reason, by: '', note: '' }] }));
  expect(out).toMatch(/ never +[a-z ]+: no client received this grant$/);
});

it('tells a gap from nobody', async () => {
  expect((await run('history job', pages({}))).out).toBe('No tenure matches.');
  expect((await run('history job', pages({ gaps: GAPS }, { gaps: GAPS }))).out).toMatch(/^Unknown.*\nGap: .*pruned.*$/);
});

it('prints JSON up to the limit', async () => {
  const { out } = await run(
    'history --prefix j --limit 1 --json',
    pages({ tenures: [LIVE, { ...ENDED, token: 5 }], gaps: GAPS }),
  );
  expect(JSON.parse(out)).toMatchObject({
    tenures: [{ token: '7', endedAtUnixMs: null }],
    gaps: [{ fromUnixMs: null }],
    more: true,
  });
});

it('counts one tenure in the singular', async () => {
  const { out } = await run('history --limit 1', pages({ tenures: [LIVE, { ...ENDED, token: 5 }] }));
  expect(out).toContain('More than 1 tenure matches.');
});

it('suggests --prefix for a name that only has domains below it', async () => {
  const replies: Replies = (call, endpoint) =>
    pages({ tenures: 'prefix' in call && call.prefix === 'h/' ? [LIVE] : [] })(call, endpoint);
  expect((await run('history h', replies)).out).toContain('--prefix h/');
});

it('keeps an outage beside a tenure that spans it, which a rollback may have revived', async () => {
  const gaps = [{ fromUnixMs: AT - 1, toUnixMs: AT + 70_000, reason: 'outage' }];
  expect((await run('history job --at 2020-05-04T03:12Z', pages({ tenures: [ENDED], gaps }))).out).toContain('Gap');
});

it.each([
  ['job --prefix j', 'either a domain or --prefix'],
  ['--at 1h --since 2h', 'either --at or --since'],
  ['h/', '--prefix h/'],
  ['--at 01:00-04:00 --json', 'give --at a range like "01:00 to 04:00"'],
  ['--at 04/05/2020', 'ambiguous'],
  ['--since 02:00..04:00', 'give a range to --at'],
  ['--at soon', 'is not a time: write it like 03:12'],
  ['--since 2999-01-01', 'in the future'],
])('rejects %s', async (words, problem) => {
  expect((await run(`history ${words}`, pages())).err).toContain(problem);
});
