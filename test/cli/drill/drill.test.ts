import { describe, expect, it } from 'vitest';
import { History } from '../../../src/cli/drill/history.js';
import { Holdings } from '../../../src/cli/drill/holdings.js';
import { unframe } from '../../../src/cli/drill/relay/grpc.js';
import { type Findings, verdictOf } from '../../../src/cli/drill/verdict.js';
import { Workload } from '../../../src/cli/drill/workload.js';
import { type DomainChange, endInfo, leaseInfo } from '../../../src/client/views.js';
import { decode, encode } from '../../../src/wire/codec/message.js';
import { AcquireRequest, Lease } from '../../../src/wire/generated/v1.js';
import { ENDED, LEASE, run } from '../kit.js';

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
  const paused = { type: 'paused', ms: 10_000 } as const;
  const jobPauses = { wait: paused, release: paused };
  const evidence = {
    jobPauses,
    pauses: 12,
    overtaken: 10,
    trusting: 9,
    elapsedMs: 60_000,
    omitted: [],
    unreleasedMs: undefined,
  };
  const passed: Findings = { check: { type: 'exited', code: 0 }, history, evidence };
  const failed = { check: { type: 'exited', code: 2 } } as const;
  const seen = (changes: Partial<Findings['evidence']>) => ({ evidence: { ...evidence, ...changes } });

  it.each<[number, string, Partial<Findings>, boolean?]>([
    [0, 'of its work 10 times, 9 times while it still trusted', {}],
    [0, 'no time for a partition', seen({ omitted: ['a partition'] })],
    [0, 'paused a waiter for 10 s', {}],
    [0, 'Not tested: a pause of a waiter, because', seen({ jobPauses: { ...jobPauses, wait: { type: 'notSeen' } } })],
    [
      0,
      'at its release, which needs --duration 51s',
      seen({ jobPauses: { ...jobPauses, release: { type: 'tooShort', neededDurationMs: 51_000 } } }),
    ],
    [1, "record each job's id", failed],
    [0, 'Raise the TTL', seen({ trusting: 0 })],
    [0, 'A lease was not released within 10 s', seen({ unreleasedMs: 10_000 })],
    [0, 'Not tested: a stale holder that still trusts', seen({ overtaken: 1, trusting: 0 }), false],
    [1, 'out of order', { history: { ...history, violation: 'a got token 4 after token 5' } }],
    [1, 'a read before the fence', failed],
    [1, '--seed 7', failed],
    [1, 'a wrong check', { ...failed, ...seen({ overtaken: 0 }) }],
    [1, 'ended by SIGSEGV', { check: { type: 'signalled', signal: 'SIGSEGV' } }],
    [3, 'The check still ran', { check: undefined }],
    [3, 'Correct --check', { check: { type: 'exited', code: 127 } }],
    [3, '9 times, and a pass needs 10. Use --duration 134s', seen({ overtaken: 9 })],
    [3, 'compete for a domain', seen({ overtaken: 0 })],
    [3, 'use --duration 360s', { ...seen({ overtaken: 0 }), history: { ...history, longestTtlMs: 60_000 } }, false],
  ])('is %i with "%s"', (code, reason, findings, forceRelease = true) => {
    const verdict = verdictOf({ ...passed, ...findings }, { seed: 7, durationMs: 60_000, forceRelease });
    expect(verdict).toEqual([code, expect.stringContaining(reason)]);
  });
});

it('the work under a late grant begins with its renewal, and only once', () => {
  const holdings = new Holdings('worker', new History(), new Workload());
  const begun: string[] = [];
  holdings.on('begin', ({ domain }) => begun.push(domain));
  const lease = decode(Lease, encode(Lease, LEASE));
  holdings.granted(lease, lease.ttlMs / 2);
  expect(begun).toEqual([]);
  holdings.renewed();
  holdings.granted(lease, 0);
  holdings.renewed();
  expect(begun).toEqual([lease.domain]);
});

it('the steps of a job are an acquire that may wait, and the first release of its lease', () => {
  const holdings = new Holdings('worker', new History(), new Workload());
  const steps: unknown[] = [];
  for (const step of ['wait', 'release'] as const)
    holdings.on(step, (domain, ttlMs) => steps.push([step, domain, ttlMs]));
  for (const waitMs of [0, 1]) holdings.asked(decode(AcquireRequest, encode(AcquireRequest, { domain: 'a', waitMs })));
  const lease = decode(Lease, encode(Lease, LEASE));
  holdings.granted(lease, 0);
  holdings.released(lease);
  holdings.released(lease);
  expect(steps).toEqual([
    ['wait', 'a', 15_000],
    ['release', lease.domain, lease.ttlMs],
  ]);
});

it('a relay finds each gRPC message wherever the bytes are split', () => {
  const bytes = Buffer.from([0, 0, 0, 0, 2, 7, 8, 1, 0, 0, 0, 0]);
  for (let at = 0; at < bytes.length; at++) {
    const found: unknown[] = [];
    const take = unframe((message) => found.push([[...message.bytes], message.compressed]));
    take(bytes.subarray(0, at));
    take(bytes.subarray(at));
    expect(found).toEqual([
      [[7, 8], false],
      [[], true],
    ]);
  }
});
