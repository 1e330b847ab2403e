/** Reads that a node serves from its own state, and that are too expensive to run all at once. */
import type { Answer, Call, GetAnswer, ListAnswer } from '../../base/api.js';
import type { Revision } from '../../base/revision.js';
import { hashInSteps } from '../../lease/hash.js';
import type { Context, LocalReads } from '../state.js';
import type { CallId, CallResult } from '../types.js';
import { appliedRevision } from '../watch/subscriptions.js';
import { headerOf } from './header.js';
import { getResponse, listResponse } from './local-responses.js';
import { pace, readCost } from './pacing.js';

/** Returns the state for a node with no open reads. */
export function createLocalReads(hashBudget: number): LocalReads {
  return { open: new Set(), hash: undefined, nextHash: [], hashBudget };
}

/** Accepts `call` if it is a state hash, a local Get or a local List. Returns whether it did. */
export function takeLocalRead(context: Context, id: CallId, call: Call): boolean {
  if (call.type === 'getStateHash') takeHash(context, id);
  else if (call.type === 'get' && call.freshness === 'local')
    read(context, id, () => getResponse(context, call.domain));
  else if (call.type === 'list' && call.freshness === 'local') read(context, id, () => listResponse(context, call));
  else return false;
  return true;
}

/** Continues computing the state hash. Called at each tick. */
export function resumeHash(context: Context): void {
  context.localReads.hashBudget = context.options.stepBudget;
  advanceHash(context);
}

function read(context: Context, id: CallId, build: () => GetAnswer | ListAnswer): void {
  const { open } = context.localReads;
  open.add(id);
  pace(context.reads, context.time.nowMs, () => {
    if (!open.has(id)) return 1;
    const answer = build();
    respond(context, id, answer, appliedRevision(context));
    return readCost(answer);
  });
}

function takeHash(context: Context, id: CallId): void {
  const { open, hash, nextHash } = context.localReads;
  open.add(id);
  (hash?.revision === appliedRevision(context) ? hash.calls : nextHash).push(id);
  advanceHash(context);
}

function advanceHash(context: Context): void {
  const reads = context.localReads;
  while (reads.hashBudget > 0) {
    if (reads.hash === undefined) {
      const calls = reads.nextHash.splice(0).filter((id) => reads.open.has(id));
      if (calls.length === 0) return;
      reads.hash = { revision: appliedRevision(context), steps: hashInSteps(context.lease), calls };
    }
    const { revision, steps, calls } = reads.hash;
    const step = steps.next();
    if (step.done !== true) reads.hashBudget -= step.value;
    else {
      reads.hash = undefined;
      const answer = { type: 'getStateHash', node: context.options.self.node, revision, hash: step.value } as const;
      for (const id of calls) respond(context, id, answer, revision);
    }
  }
}

function respond(context: Context, id: CallId, answer: Answer, revision: Revision): void {
  if (!context.localReads.open.delete(id)) return;
  const result: CallResult = { type: 'answer', answer, revision };
  context.out.push({ type: 'answer', id, header: headerOf(context, result), result });
}
