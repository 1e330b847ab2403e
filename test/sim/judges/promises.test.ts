import { describe, expect, it } from 'vitest';
import type { Process, Step } from '../observation.js';
import { Promises } from './promises.js';
import { DOMAIN, HISTORY, ref, TTL_MS } from './told.js';

const A = { node: 'A', directory: 'a' };
const B = { node: 'B', directory: 'b' };
const C = { node: 'C', directory: 'c' };
const THREE = { voters: [A, B, C], outgoing: [] };

type Turn = readonly [member: typeof A, events: readonly unknown[], effects: readonly unknown[]];

const CALL: Turn = [A, [{ type: 'call', id: 1, call: { type: 'renew', leases: [ref(5)] } }], []];
const LIVE = { type: 'answer', answer: { type: 'renew', results: [{ type: 'live' }] } };
const ANSWER: Turn = [A, [], [{ type: 'answer', id: 1, result: LIVE }]];

/** A leader asks B, which answers in `answeredIn`, and the answer arrives. */
function round(leader: typeof A, term: number, answeredIn = term): Turn[] {
  const message = { type: 'heartbeatReply', from: B, to: leader, term: answeredIn };
  return [
    [leader, [], [{ type: 'send', message: { type: 'heartbeat', from: leader, to: B, term } }]],
    [B, [], [{ type: 'send', message }]],
    [leader, [{ type: 'message', message }], []],
  ];
}

function codes(turns: readonly Turn[], { checkpointLeftMs = Infinity, holdMs = 0 } = {}): string[] {
  const found: string[] = [];
  const judge = new Promises(({ code }) => found.push(code));
  const processOf = (member: typeof A): Process =>
    ({ member, run: THREE.voters.indexOf(member), genesis: { incarnation: HISTORY, holdMs } }) as unknown as Process;
  const context = {
    raft: { hard: { term: 1 }, configurations: [{ configuration: THREE }], log: { anchor: { index: 0 }, entries: [] } },
    lease: { leases: new Map([[DOMAIN, { ...ref(5), ttlMs: TTL_MS, checkpointLeftMs }]]) },
    applied: 0,
  };
  for (const member of THREE.voters) judge.started(processOf(member));
  for (const [at, [member, events, effects]] of turns.entries()) {
    judge.stepped({ process: processOf(member), at, events, effects, context } as unknown as Step);
  }
  return found;
}

describe('a renewal that is answered', () => {
  const confirmed = [CALL, ...round(A, 1), ANSWER];

  it('after a round is in order', () => {
    expect(codes(confirmed)).toEqual([]);
  });

  it.each<[string, Turn[]]>([
    ['of before the call', [...round(A, 1), CALL]],
    ['of another leader', [CALL, ...round(C, 2)]],
    ['that is answered with a later term', [CALL, ...round(A, 1, 2)]],
    ['whose answer is lost', [CALL, ...round(A, 1).slice(0, 2)]],
  ])('CQ: after a round %s', (_, turns) => {
    expect(codes([...turns, ANSWER])).toEqual(['CQ']);
  });

  it('EARLY: while a checkpoint leaves half of it', () => {
    expect(codes(confirmed, { checkpointLeftMs: TTL_MS / 2 })).toEqual(['EARLY']);
  });

  it('HOLD: while grants are held back', () => {
    expect(codes(confirmed, { holdMs: 100 })).toEqual(['HOLD']);
  });
});
