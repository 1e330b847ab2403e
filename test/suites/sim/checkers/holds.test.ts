import { describe, expect, it } from 'vitest';
import type { Incarnation } from '../../../../src/base/ids.js';
import { requestId } from '../../../client/world.js';
import { Coverage } from '../coverage.js';
import { DOMAIN, INCARNATION, attempt, grant, ref, renewal } from './exchanges.js';
import { HolderChecker } from './holds.js';

function judging(): { readonly codes: string[]; readonly coverage: Coverage; readonly holds: HolderChecker } {
  const codes: string[] = [];
  const coverage = new Coverage();
  const holds = new HolderChecker((fault) => {
    codes.push(fault.code);
  }, coverage);
  return { codes, coverage, holds };
}

function claim(holds: HolderChecker, client: string, token: number, at: number, slackMs = 0): void {
  holds.claimed({ client, incarnation: INCARNATION, domain: DOMAIN, token, at, slackMs });
}

describe('the holder checker', () => {
  it('accepts one holder after another', () => {
    const { codes, holds } = judging();
    grant(holds, 1, 10, 0, 5);
    renewal(holds, 10, 300, 305);
    claim(holds, 'c1', 10, 1_200);
    holds.expired(DOMAIN, 10, 1_412);
    grant(holds, 2, 11, 1_415, 1_420, { client: 'c2' });
    claim(holds, 'c2', 11, 2_300);
    expect(codes).toEqual([]);
  });

  it('rejects a second holder before the safe deadline of the first', () => {
    const { codes, holds } = judging();
    grant(holds, 1, 10, 0, 5);
    grant(holds, 2, 11, 930, 935, { client: 'c2' });
    expect(codes).toEqual(['OVERLAP']);
  });

  it.each([
    [1_020, ['OVERLAP']],
    [1_019, []],
  ])(
    'checks a holder of an earlier incarnation only if the grant freeze covers its TTL: %i ms',
    (freezeMs, expected) => {
      const { codes, holds } = judging();
      const incarnation = 'b'.repeat(32) as Incarnation;
      grant(holds, 1, 10, 0, 5);
      holds.incarnationStarted(incarnation, freezeMs);
      grant(holds, 2, 11, 930, 935, { client: 'c2', incarnation });
      expect(codes).toEqual(expected);
    },
  );

  it("allows for the rate of the holder's clock", () => {
    const fast = judging();
    grant(fast.holds, 1, 10, 0, 5, { rate: 1.01 });
    grant(fast.holds, 2, 11, 932, 935, { client: 'c2' });
    expect(fast.codes).toEqual([]);
    const slow = judging();
    grant(slow.holds, 1, 10, 0, 5, { rate: 0.99 });
    grant(slow.holds, 2, 11, 942, 945, { client: 'c2' });
    expect(slow.codes).toEqual(['OVERLAP']);
  });

  it('accepts a new holder after a release, a withdrawal or a force-release', () => {
    const { codes, holds } = judging();
    grant(holds, 1, 10, 0, 5);
    holds.sent(attempt({ type: 'release', lease: ref(10) }, 100));
    grant(holds, 2, 11, 101, 103, { client: 'c2' });
    holds.sent(attempt({ type: 'withdraw', domain: DOMAIN, requestId: requestId(2) }, 200));
    grant(holds, 3, 12, 201, 203, { client: 'c3' });
    holds.sent(attempt({ type: 'forceRelease', ...ref(12), note: 'n' }, 300));
    grant(holds, 4, 13, 301, 303);
    claim(holds, 'c3', 12, 400);
    claim(holds, 'c1', 13, 401);
    expect(codes).toEqual([]);
  });

  it('ignores a grant that was withdrawn before its response arrived', () => {
    const { codes, holds } = judging();
    holds.sent(attempt({ type: 'withdraw', domain: DOMAIN, requestId: requestId(1) }, 1));
    grant(holds, 1, 10, 0, 5);
    grant(holds, 2, 11, 6, 8, { client: 'c2' });
    expect(codes).toEqual([]);
  });

  it('rejects an expiry before the safe deadline, whether it sees the expiry or the response first', () => {
    const told = judging();
    grant(told.holds, 1, 10, 0, 5);
    renewal(told.holds, 10, 500, 505);
    told.holds.expired(DOMAIN, 10, 1_100);
    expect(told.codes).toEqual(['EARLY']);
    const inFlight = judging();
    grant(inFlight.holds, 1, 10, 0, 5);
    inFlight.holds.expired(DOMAIN, 10, 800);
    expect(inFlight.codes).toEqual(['EARLY']);
    const later = judging();
    later.holds.expired(DOMAIN, 10, 4);
    grant(later.holds, 1, 10, 0, 5);
    expect(later.codes).toEqual(['EARLY']);
  });

  it('does not count a response that arrives after the deadline', () => {
    const { codes, coverage, holds } = judging();
    grant(holds, 1, 10, 0, 5);
    renewal(holds, 10, 900, 945);
    holds.expired(DOMAIN, 10, 1_111);
    grant(holds, 2, 11, 1_112, 1_113, { client: 'c2' });
    expect(codes).toEqual([]);
    expect(coverage.counts.get('renewal answered after deadline')).toBe(1);
    claim(holds, 'c1', 10, 1_114);
    expect(codes).toEqual(['DEADLINE', 'OVERLAP']);
  });

  it('rejects a claim past the deadline, and a claim of a lease that was never granted', () => {
    const { codes, holds } = judging();
    grant(holds, 1, 10, 0, 5);
    claim(holds, 'c1', 10, 939);
    claim(holds, 'c1', 10, 960, 26);
    expect(codes).toEqual([]);
    claim(holds, 'c1', 10, 941);
    claim(holds, 'c1', 12, 942);
    expect(codes).toEqual(['DEADLINE', 'DEADLINE']);
  });

  it('rejects a claim while another client holds the domain', () => {
    const { codes, holds } = judging();
    grant(holds, 1, 10, 0, 5);
    renewal(holds, 10, 100, 105, 'ended');
    grant(holds, 2, 11, 110, 112, { client: 'c2' });
    expect(codes).toEqual([]);
    claim(holds, 'c1', 10, 120);
    expect(codes).toEqual(['OVERLAP']);
  });
});
