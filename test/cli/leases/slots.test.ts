import { expect, it } from 'vitest';
import type { Domain } from '../../../src/base/ids.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import { errorWith } from '../../../src/client/errors.js';
import { ENDED, LEASE, type Replies, run, TOKEN } from '../kit.js';

const FREE = { domain: 'gpu' as Domain, lease: undefined, leftMs: 0, queueLength: 0, coolDownLeftMs: 0 };
const NOT_LIVE = { type: 'ended', ended: { ...ENDED, reason: 'never_granted' } } as const;

/** A semaphore with two holders, each on its own page. */
const semaphore: Replies = (call) => {
  if (call.type === 'list') {
    const [slot, holder, next] = call.after === '' ? [0, 'hung', 'gpu#0'] : [1, 'busy', ''];
    const domain = `${call.prefix}${slot}` as Domain;
    return { type: 'list', domains: [{ ...FREE, domain, lease: { ...LEASE, domain, holder } }], next };
  }
  if (call.type === 'verify') return { type: 'verify', outcome: NOT_LIVE };
  if (call.type === 'renew') return { type: 'renew', results: [NOT_LIVE] };
  if (call.type === 'release') return { type: 'release', released: false, ended: NOT_LIVE.ended };
  if (call.type === 'forceRelease') return { type: 'forceRelease', released: false, currentToken: ZERO_REVISION };
  return { type: 'get', ...FREE, waiters: [] };
};

const withoutList: Replies = (call, endpoint) =>
  call.type === 'list' ? errorWith('NO_LEADER', 'no leader') : semaphore(call, endpoint);

it('get names the holders of a semaphore', async () => {
  expect((await run('get gpu', semaphore)).out).toMatch(/held +yes.*\ngpu#0 +hung, token \d+.*\ngpu#1 +busy/);
  expect(JSON.parse((await run('get gpu --json', semaphore)).out)).toMatchObject({
    lease: null,
    slots: [{ domain: 'gpu#0', lease: { holder: 'hung' } }, { domain: 'gpu#1' }],
  });
});

it('get does not say free if it cannot read the slots', async () => {
  expect(await run('get gpu', withoutList)).toMatchObject({ code: 3, out: '' });
});

it.each(['verify', 'renew', 'release', 'force-release --note x'])(
  '%s does not say that nobody holds a semaphore',
  async (command) => {
    expect((await run(`${command} gpu ${TOKEN}`, semaphore)).out).toMatch(/now live +this token holds the slot gpu#0/);
    expect((await run(`${command} gpu 5`, semaphore)).out).toMatch(/now live +2 slots.*fencepost get gpu/);
    const { code, out } = await run(`${command} gpu 5`, withoutList);
    expect([code, out]).toEqual([1, expect.stringContaining('could not be read')]);
  },
);
