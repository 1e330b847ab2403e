import { describe, expect, it } from 'vitest';
import { History } from '../../../src/cli/drill/history.js';
import { type Grant, grantScanner } from '../../../src/cli/drill/relay.js';
import { type Findings, verdictOf } from '../../../src/cli/drill/run.js';
import { type DomainChange, endInfo, leaseInfo } from '../../../src/client/views.js';
import { encode } from '../../../src/wire/codec/message.js';
import { AcquireResponse, GetResponse } from '../../../src/wire/generated/v1.js';
import { ENDED, LEASE, REQUEST, run, TOKEN } from '../kit.js';

it.each([
  ['drill', ['the worker is missing', '--check is missing']],
  ['drill --check true node worker.js', ['the worker is missing']],
  ['drill --check true --workers 1 --seed x --duration 5 -- w', ['from 2 to 32', '--seed must', '--duration must']],
  ['drill --check true --endpoints 127.0.0.1:1 -- w', ['there is no flag --endpoints']],
])('rejects %s', async (line, problems) => {
  const { code, err } = await run(line);
  expect(code).toBe(2);
  for (const problem of problems) expect(err).toContain(problem);
});

describe('the token order', () => {
  const grant = (token: bigint, domain = 'a'): DomainChange => ({
    type: 'granted',
    revision: token,
    lease: { ...leaseInfo(LEASE), domain, token },
  });
  const end = (token: bigint): DomainChange => ({
    type: 'ended',
    revision: token,
    domain: 'a',
    token,
    ended: endInfo(ENDED),
  });

  it.each([
    ['holds for each domain on its own', [grant(5n), grant(4n, 'b'), end(5n), grant(6n)], undefined],
    ['holds for two grants of one live token', [grant(5n), grant(5n)], undefined],
    ['is broken by a lower token', [grant(5n), end(5n), grant(4n)], 'a got token 4 after token 5'],
    ['is broken by a reused token', [grant(5n), end(5n), grant(5n)], 'a got token 5 after token 5'],
    ['is broken by two live tokens', [grant(5n), grant(6n)], 'a got token 6 while token 5 was live'],
  ])('%s', (_, changes, violation) => {
    const history = new History();
    for (const change of changes) history.add(change);
    expect(history.violation).toBe(violation);
  });
});

describe('the verdict', () => {
  const history = { violation: undefined, longestTtlMs: 3_000 };
  const faults = { pauses: 1, staleWakeUps: 0, omitted: new Set<string>() };
  const passed: Findings = { check: { type: 'exited', code: 0 }, history, faults: { ...faults, staleWakeUps: 1 } };

  it.each<[number, string, Partial<Findings>]>([
    [0, 'no time for a partition', { faults: { ...passed.faults, omitted: new Set(['a partition']) } }],
    [3, 'The check still ran', { check: undefined }],
    [1, 'out of order', { history: { ...history, violation: 'a got token 4 after token 5' } }],
    [1, 'exited with code 2', { check: { type: 'exited', code: 2 }, faults }],
    [1, 'ended by SIGSEGV', { check: { type: 'signalled', signal: 'SIGSEGV' } }],
    [3, 'Correct --check', { check: { type: 'exited', code: 127 } }],
    [3, 'compete for a domain', { faults }],
    [3, 'use --duration 360s', { faults, history: { ...history, longestTtlMs: 60_000 } }],
  ])('is %i with "%s"', (code, reason, findings) => {
    expect(verdictOf({ ...passed, ...findings }, 60_000)).toEqual([code, expect.stringContaining(reason)]);
  });
});

it('finds a grant once wherever its bytes are split, and ignores the leases of others', () => {
  const other = { ...LEASE, token: 7 };
  const bytes = Buffer.concat([
    encode(AcquireResponse, { requestId: REQUEST, queued: { position: 1, current: other } }),
    encode(AcquireResponse, { requestId: REQUEST, granted: LEASE }),
    encode(AcquireResponse, { requestId: REQUEST, notGranted: { current: other } }),
    encode(GetResponse, { domain: { name: REQUEST, lease: other } }),
  ]);
  for (let at = 0; at < bytes.length; at++) {
    const found: Grant[] = [];
    const scan = grantScanner((grant) => found.push(grant));
    scan(bytes.subarray(0, at));
    scan(bytes.subarray(at));
    expect(found).toEqual([{ domain: LEASE.domain, token: BigInt(TOKEN) }]);
  }
});
