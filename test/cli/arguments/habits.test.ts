/** The spellings that users of other tools try first. */
import { describe, expect, it } from 'vitest';
import type { AcquireAnswer } from '../../../src/base/api.js';
import { domainAnswer, notGranted } from '../../support/answers.js';
import { LEASE, NOTHING, type Replies, REQUEST, run, TOKEN } from '../kit.js';

/** Responds to each acquire with the next outcome, and then with a grant. */
function outcomes(...first: AcquireAnswer['outcome'][]): Replies {
  return (call) =>
    call.type === 'acquire'
      ? { type: 'acquire', requestId: call.requestId, outcome: first.shift() ?? { type: 'granted', lease: LEASE } }
      : domainAnswer(LEASE.domain);
}

describe('durations', () => {
  it('take a unit', async () => {
    const result = await run('acquire a --ttl 30s --wait=5m --cool-down-ms 1.5s --timeout 2s', outcomes());
    expect(result.calls.at(-1)).toMatchObject({ ttlMs: 30_000, waitMs: 300_000, coolDownMs: 1_500 });
    expect(result.connects[0]?.[1]).toBe(2_000);
  });

  it.each([
    ['--ttl 30', '--ttl must be a number with a unit'],
    ['--ttl', '--ttl needs a value'],
    ['--ttl 2d', `--ttl must be from the cluster's minimum (3000 ms by default) to 86400000 ms, not "2d"`],
    ['--ttl forever', 'not "forever"'],
    ['--ttl 5s --ttl-ms 5000', 'either --ttl or --ttl-ms'],
    [`--wait forever --request-id ${REQUEST}`, 'a day at most'],
  ])('are rejected in %s', async (flags, problem) => {
    const result = await run(`acquire a ${flags}`, outcomes());
    expect([result.code, result.calls]).toEqual([2, []]);
    expect(result.err).toContain(problem);
  });
});

it('acquire --token-only prints the token or nothing', async () => {
  expect(await run('acquire a --token-only', outcomes())).toMatchObject({ code: 0, out: TOKEN, err: '' });
  const rejected = await run('acquire a --token-only', outcomes(notGranted()));
  expect(rejected).toMatchObject({ code: 1, out: '', err: expect.stringContaining('why') as string });
  expect((await run('acquire a --token-only --slots 2')).code).toBe(2);
});

it('--encode accepts any text as the domain, and the error without it says so', async () => {
  expect((await run('get /locks/x --encode')).calls).toMatchObject([{ domain: '=2Flocks/x' }]);
  expect((await run('get /locks/x')).err).toContain('encodeDomain(text), or --encode');
});

it('endpoints may be URLs or hosts, and an empty variable counts as unset', async () => {
  const environment = { FENCEPOST_ENDPOINTS: 'http://a:1,b,', FENCEPOST_BEARER_TOKEN: '' };
  expect((await run('get a', NOTHING, { environment })).connects[0]?.[0]).toEqual(['a:1', 'b:7101']);
});

it.each([
  '--endpoints h:1 --holder run acquire a',
  '--holder=run --json acquire a --endpoints h:1',
  '--ttl 5s --endpoints h:1 --encode acquire --holder run a',
])('flags may precede the command: %s', async (line) => {
  const { code, calls, connects } = await run(line, outcomes());
  expect([code, connects[0]?.[0], calls.at(-1)]).toMatchObject([0, ['h:1'], { domain: 'a', holder: 'run' }]);
});

it('version prints what --version does', async () => {
  const { out } = await run('--version');
  expect(await run('version')).toMatchObject({ code: 0, out });
  expect(JSON.parse((await run('version --json')).out)).toMatchObject({ version: out });
});

it.each([
  ['get a//b --json', 'must be segments'],
  ['frobnicate --json', 'unknown command'],
])('a usage error is JSON too: %s', async (line, text) => {
  const { code, out } = await run(line);
  const error = { code: 'INVALID_OPTIONS', outcome: 'not-done', message: expect.stringContaining(text) as string };
  expect([code, JSON.parse(out)]).toEqual([2, { error }]);
});

it.each(['snapshot restore --help', 'help snapshot restore', '--json snapshot restore x -h'])(
  'a subcommand has its own help: %s',
  async (line) => {
    const { code, out } = await run(line);
    expect([code, out.split('\n')[0]]).toEqual([0, 'Usage: fencepost snapshot [flags] restore <file>']);
    expect(out).toContain('--data-dir');
    expect(out).not.toMatch(/--endpoints|inspect:/);
  },
);

it.each([
  ['acquire a -n', 'use --wait 0s'],
  ['acquire a -w 30', 'use --wait 30s'],
  ['acquire a -q', 'use --token-only'],
  ['lock a -c date', 'use -- sh -c'],
])('names our flag for %s', async (line, hint) => {
  expect(await run(line)).toMatchObject({ code: 2, err: expect.stringContaining(hint) as string });
});
