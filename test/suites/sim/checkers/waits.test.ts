import { describe, expect, it } from 'vitest';
import type { Answer } from '../../../../src/base/api.js';
import type { Incarnation } from '../../../../src/base/ids.js';
import { CLOCK_DRIFT } from '../../../../src/base/limits.js';
import { Coverage } from '../coverage.js';
import { DOMAIN, INCARNATION, acquireOf, attempt, exchange, grant } from './exchanges.js';
import { WaitChecker } from './waits.js';

const WAIT_MS = 1_000;
const OTHER = 'b'.repeat(32) as Incarnation;

function judging() {
  const faults: string[] = [];
  const judge = new WaitChecker(({ code }) => {
    faults.push(code);
  }, new Coverage());
  return { faults, judge };
}

/** Sends the first request at time 0 with {@link WAIT_MS}. It gets `wait_over` at time `at` and revision 5. */
function over(judge: WaitChecker, at: number): void {
  const call = { ...acquireOf(1), waitMs: WAIT_MS };
  const outcome = { type: 'notGranted', reason: 'wait_over' } as const;
  const answer = { type: 'acquire', requestId: call.requestId, outcome } as unknown as Answer;
  exchange(judge, call, 0, at, answer, { revision: 5 });
}

describe('a wait', () => {
  it('may time out on time or later, also by a clock that is fast within the drift bound', () => {
    for (const at of [WAIT_MS, WAIT_MS / (1 + CLOCK_DRIFT), 10 * WAIT_MS]) {
      const { faults, judge } = judging();
      over(judge, at);
      expect(faults, `${at}`).toEqual([]);
    }
  });

  it('must not time out early', () => {
    const { faults, judge } = judging();
    over(judge, WAIT_MS / (1 + CLOCK_DRIFT) - 1);
    expect(faults).toEqual(['WAIT']);
  });

  it('may be as short as the shortest wait among its calls', () => {
    const { faults, judge } = judging();
    judge.sent(attempt({ ...acquireOf(1), waitMs: WAIT_MS / 2 }, 0));
    over(judge, WAIT_MS / 2);
    expect(faults).toEqual([]);
  });

  it('must not be granted after it has timed out', () => {
    const { faults, judge } = judging();
    over(judge, WAIT_MS);
    grant(judge, 1, 6, WAIT_MS, WAIT_MS + 10);
    expect(faults).toEqual(['WAIT']);
  });

  it('that timed out may get an earlier grant, or a new one in another incarnation or without a seen revision', () => {
    const { faults, judge } = judging();
    over(judge, WAIT_MS);
    grant(judge, 1, 5, 0, WAIT_MS + 10);
    grant(judge, 1, 6, WAIT_MS, WAIT_MS + 10, { incarnation: OTHER });
    grant(judge, 1, 6, WAIT_MS, WAIT_MS + 10, { seenRevision: 0 });
    expect(faults).toEqual([]);
  });
});

describe('a cool-down', () => {
  const first = { domain: DOMAIN, token: 10, coolDownMs: 500 };
  const next = { domain: DOMAIN, token: 20, coolDownMs: 0 };
  const OPEN_AT = 1_000 + 500 / (1 + CLOCK_DRIFT);

  it.each([
    ['forbids a grant before its end', OPEN_AT - 1, ['COOL']],
    ['allows a grant at its end, measured by a fast clock', OPEN_AT, []],
  ])('%s', (_, at, codes) => {
    const { faults, judge } = judging();
    judge.granted(INCARNATION, first, 0);
    judge.expired(INCARNATION, DOMAIN, 10, 1_000);
    judge.granted(INCARNATION, next, at);
    expect(faults).toEqual(codes);
  });

  it('applies only after the expiry of a lease that requested it, and only in the same incarnation', () => {
    const { faults, judge } = judging();
    judge.granted(INCARNATION, first, 0);
    judge.granted(INCARNATION, next, 1_000);
    judge.expired(INCARNATION, DOMAIN, 20, 1_100);
    judge.granted(INCARNATION, { ...next, token: 30 }, 1_100);
    judge.expired(INCARNATION, DOMAIN, 10, 1_200);
    judge.granted(OTHER, next, 1_201);
    expect(faults).toEqual([]);
  });
});
