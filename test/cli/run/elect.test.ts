import { expect, it } from 'vitest';
import type { LeaseView } from '../../../src/base/api.js';
import { CompactedError } from '../../../src/client/errors.js';
import { type DomainChange, leaseInfo } from '../../../src/client/views.js';
import { domainAnswer } from '../../support/answers.js';
import { LEASE, run } from '../kit.js';

function lease(token: number, more: Partial<LeaseView> = {}): LeaseView {
  return { ...LEASE, token: token as LeaseView['token'], ...more };
}

function granted(view: LeaseView): DomainChange {
  return { type: 'granted', revision: BigInt(view.token), lease: leaseInfo(view) };
}

function ended(token: bigint, currentToken: bigint): DomainChange {
  const how = { reason: 'released', by: '', note: '', currentToken } as const;
  return { type: 'ended', revision: token + 1n, domain: LEASE.domain, token, ended: how };
}

/** Each watch reads the next of `reads` and reports its changes. All watches but the last end with a gap. */
function listen(flags: string, reads: (LeaseView | undefined)[], watches: DomainChange[][]) {
  const replies = () => ({ ...domainAnswer(LEASE.domain), lease: reads.shift() });
  return run(`elect orders/eu ${flags}`, replies, {}, async function* () {
    yield await Promise.resolve({ revision: 1n, changes: [] });
    yield { revision: 99n, changes: watches.shift() ?? [] };
    if (watches.length > 0) throw new CompactedError(1n, 2n, 'they are too old');
  });
}

it('--listen prints each leader once, and ignores older leaders and other domains', async () => {
  const other = lease(25, { domain: 'orders/eu2' as LeaseView['domain'] });
  const next = lease(30, { metadata: [['proposal', 'a\nb']] });
  const changes = [granted(lease(10)), ended(10n, 0n), granted(lease(20)), granted(other), ended(20n, 30n)];
  const { out, err } = await listen('--listen', [lease(20)], [[...changes, granted(next), ended(30n, 0n)]]);
  expect([out, err]).toEqual(['20  worker-a\n30  worker-a  a\\nb', 'orders/eu has no leader']);
});

it('--listen reads the leader again after missed changes', async () => {
  const { out } = await listen('-l --json', [undefined, lease(10), lease(10)], [[], [], []]);
  expect(out.split('\n').map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { domain: 'orders/eu', lease: null, proposal: null },
    { domain: 'orders/eu', lease: { token: '10' }, proposal: null },
  ]);
});

it.each([
  ['elect', 'the domain is missing'],
  ['elect a me ./job', 'unexpected argument "./job"; put -- before a command'],
  ['elect a me --meta proposal=x', 'either a proposal or --meta'],
  ['elect a --signal SIGINT', '--signal applies only to a command'],
  ['elect a --json -- true', '--json cannot be combined with a command'],
  ['elect -l a me', 'unexpected argument "me"'],
  ['elect -l a --ttl 5s', '--ttl applies only to a candidate'],
  ['lock a --', 'the command after -- is missing'],
])('rejects: %s', async (line, problem) => {
  const { code, err } = await run(`--endpoints 127.0.0.1:1 ${line}`);
  expect([code, err]).toEqual([2, expect.stringContaining(problem)]);
});
