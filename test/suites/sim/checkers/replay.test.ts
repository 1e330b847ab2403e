import { describe, expect, it } from 'vitest';
import { STATE_LIMITS } from '../../../../src/base/limits.js';
import type { Command } from '../../../../src/core/lease/commands.js';
import type { Entry } from '../../../../src/core/raft/types.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import type { Attempt } from '../clients/attempts.js';
import { INCARNATION, TTL_MS, acquireOf, attempt, ref } from './exchanges.js';
import { ReplayChecker } from './replay.js';

/** An empty table; the first entry has revision 101. */
const FIRST = {
  genesis: { incarnation: INCARNATION, numbering: { base: 100, start: 0 } },
  snapshot: { index: 0 },
  summary: { forgotten: 0, grantsFrozen: false, limits: STATE_LIMITS },
  records: [],
} as unknown as Loaded;

/** The lease with token 102 is live at revisions 102 and 103. */
const LOG: readonly (Command | undefined)[] = [
  undefined,
  { ...acquireOf(1, 101), owner: '', principal: '', atUnixMs: 1 },
  undefined,
  { type: 'release', ...ref(102), owner: '', skippedWaiters: [], atUnixMs: 2 },
];

function faults(log: typeof LOG, ...attempts: readonly Attempt[]): string[] {
  const replay = new ReplayChecker(FIRST);
  for (const [at, command] of log.entries()) replay.committed({ index: at + 1, term: 1 } as Entry, command);
  const found: string[] = [];
  replay.check(attempts, ({ code, text }) => found.push(`${code}: ${text}`));
  return found;
}

/** Returns a renewal whose response at `revision` says that token 102 is live. */
function lives(revision: number, incarnation: string = INCARNATION): Attempt {
  const reply = { type: 'answer', answer: { type: 'renew', results: [{ type: 'live', ttlMs: TTL_MS }] } };
  const sent = attempt({ type: 'renew', leases: [ref(102)] }, 0);
  return { ...sent, reply, respondedWith: { incarnation, revision } } as unknown as Attempt;
}

describe('the replay checker', () => {
  it('compares each response with the table at its revision, whatever the order of the responses', () => {
    expect(faults(LOG, lives(104), lives(103), lives(102), lives(101))).toEqual([
      'REPLAY: the response to c1 at revision 101 says that d 102 is live',
      'REPLAY: the response to c1 at revision 104 says that d 102 is live',
    ]);
  });

  it('rejects a response with a revision beyond the committed log', () => {
    expect(faults(LOG.slice(0, 3), lives(103))).toEqual([]);
    expect(faults(LOG.slice(0, 2), lives(103))).toEqual([
      'REPLAY: the response to c1 at revision 103 reflects an entry that no member applied',
    ]);
  });

  it('skips responses of another incarnation, and those that reached no client', () => {
    expect(faults(LOG, lives(104, 'b'.repeat(32)), { ...lives(104), reply: undefined })).toEqual([]);
  });

  it('accepts a change of limits only if a client requested it, even without a response', () => {
    const log = [{ type: 'limits', change: { queue: 3 }, by: '' }] as const;
    const asks = (queueLimit: number): Attempt => attempt({ type: 'changeLimits', change: { queueLimit } }, 0);
    expect(faults(log, asks(4), asks(3))).toEqual([]);
    expect(faults(log, asks(4))).toEqual(['REPLAY: entry 1 makes a change of limits that no client requested']);
  });
});
