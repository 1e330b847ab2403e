/** Reads that a node serves from its own state, without the leader. */
import type { Answer, Call, GetAnswer, ListAnswer, ListCall } from '../../../base/api.js';
import { failure } from '../../../base/errors.js';
import type { Revision } from '../../../base/revision.js';
import { hashInSteps } from '../../lease/hash.js';
import { readCost } from '../step-budget.js';
import { type Context, failed, sendResult } from '../state.js';
import type { CallId } from '../types.js';
import { queryResponse } from './query.js';
import { getResponse, listResponse, statusResponse } from './responses.js';
import { startScan, TOO_MANY_SCANS } from './scans.js';
import { runOrDeferRead } from './state.js';
import { verifiedState } from './views.js';

/** Accepts `call` if it needs no leader. Returns whether it did. */
export function takeLocalRead(context: Context, id: CallId, call: Call): boolean {
  if (call.type === 'getStateHash') takeHash(context, id);
  else if (call.type === 'getStatus') respondNow(context, id, statusResponse(context));
  else if (call.type === 'verify' && call.freshness === 'local')
    respondNow(context, id, { type: 'verify', outcome: verifiedState(context.lease, call.lease) });
  else if (call.type === 'get' && call.freshness === 'local')
    read(context, id, () => getResponse(context, call.domain));
  else if (call.type === 'list' && call.freshness === 'local') list(context, id, call);
  else return false;
  return true;
}

function read(context: Context, id: CallId, build: () => GetAnswer | ListAnswer): void {
  const { open } = context.reads;
  open.add(id);
  runOrDeferRead(context.reads, context.time.nowMs, () => {
    if (!open.has(id)) return 1;
    const answer = build();
    respond(context, id, answer, context.lease.revision);
    return readCost(answer);
  });
}

function list(context: Context, id: CallId, call: ListCall): void {
  if (call.query === undefined) {
    read(context, id, () => listResponse(context, call));
    return;
  }
  const { open } = context.reads;
  open.add(id);
  const started = startScan(context, {
    steps: queryResponse(context, call, call.query),
    isOpen: () => open.has(id),
    respond(answer) {
      respond(context, id, answer, context.lease.revision);
    },
  });
  if (started) return;
  open.delete(id);
  sendResult(context, id, failed(failure('OVERLOADED', TOO_MANY_SCANS)));
}

function takeHash(context: Context, id: CallId): void {
  const { open, hash, nextHash } = context.reads;
  open.add(id);
  (hash?.revision === context.lease.revision ? hash.calls : nextHash).push(id);
  advanceHash(context);
}

/** Computes the state hash as far as its budget allows. */
export function advanceHash(context: Context): void {
  const reads = context.reads;
  while (reads.hashBudget > 0) {
    if (reads.hash === undefined) {
      const calls = reads.nextHash.splice(0).filter((id) => reads.open.has(id));
      if (calls.length === 0) return;
      reads.hash = { revision: context.lease.revision, steps: hashInSteps(context.lease), calls };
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
  if (context.reads.open.delete(id)) sendResult(context, id, { type: 'answer', answer, revision });
}

function respondNow(context: Context, id: CallId, answer: Answer): void {
  sendResult(context, id, { type: 'answer', answer, revision: context.lease.revision });
}
