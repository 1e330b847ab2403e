import { expect, it } from 'vitest';
import type { AcquireAnswer, Call } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import { requestId } from '../../../client/world.js';
import { judge } from '../../../support/linearizability/check-history.js';
import { Attempts } from '../clients/attempts.js';
import { acquireOf, exchange, INCARNATION } from './exchanges.js';
import { historyOf } from './history.js';

const COUNTING: Call = { ...acquireOf(1), slots: 2, waitMs: 100 };
const WAIT_OVER: AcquireAnswer['outcome'] = {
  type: 'notGranted',
  reason: 'wait_over',
  current: undefined,
  queueLength: 0,
  coolDownLeftMs: 0,
};
const SLOT = { domain: 'd#1' as Domain, token: 7 as Revision };

/** Returns the verdict on one call with this outcome, given that the log granted a slot to its request. */
function verdict(outcome: AcquireAnswer['outcome'] | undefined): string {
  const attempts = new Attempts([]);
  if (outcome !== undefined) {
    const answer = { type: 'acquire', requestId: requestId(1), outcome } as const;
    const judging = {
      sent: () => undefined,
      replied: (told: (typeof attempts.all)[number]) =>
        void attempts.all.push({ ...told, respondedWith: { incarnation: INCARNATION, revision: 9 as Revision } }),
    };
    exchange(judging, COUNTING, 1, 5, answer);
  }
  const grants = new Map([[requestId(1), SLOT]]);
  const log = { granted: new Map([[requestId(1), SLOT.token]]) };
  const judged = judge(historyOf(INCARNATION, attempts.all, grants), log);
  return judged.type === 'violated' ? judged.violations.join() : judged.type;
}

it('lets a request hold a slot for a while without any response saying so', () => {
  expect(verdict(WAIT_OVER)).toBe('holds');
});

it('rejects a grant of a slot that no client requested', () => {
  expect(verdict(undefined)).toContain('PHANTOM');
});
