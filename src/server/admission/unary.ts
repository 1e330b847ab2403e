/** Handles unary calls: validates the request, dispatches it to the replica and responds. It has no lease logic. */
import { randomUUID } from 'node:crypto';
import type { sendUnaryData, ServerUnaryCall } from '@grpc/grpc-js';
import type { Call, GetStatusAnswer, Header } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { failure, type Failure } from '../../base/errors.js';
import type { NodeId, RequestId } from '../../base/ids.js';
import { DEFAULT_CALL_MS, MAX_CALL_MS } from '../../base/limits.js';
import { ZERO_REVISION } from '../../base/revision.js';
import type { CallId, CallResult } from '../../replica/types.js';
import { type ParsedCall, parseRequest, type TtlLimits } from '../../wire/public/request-parse.js';
import type { PublicResponse } from '../../wire/public/response-encode.js';
import type { WireRequest } from '../../wire/public/types.js';
import { type Gate, isLongPoll } from '../access/gate.js';
import type { Identity } from '../access/identity.js';
import { ApiCall } from '../api/call.js';
import { bulkOverload } from '../bulk.js';
import { callStatusOf, UNEXPECTED } from '../grpc/errors.js';
import type { AccountOf, ResponseAccount } from '../grpc/http2.js';
import type { CallTable } from './call-table.js';
import type { CallMeter } from './meter.js';
import type { WatchTable } from './watch-table.js';

/** The parts of the node that the handlers use. */
export interface HandlerContext {
  readonly node: NodeId;
  readonly cluster: string;
  readonly version: string;
  readonly limits: TtlLimits;
  readonly access: Gate;
  readonly calls: CallTable;
  readonly watches: WatchTable;
  readonly meter?: CallMeter;
  /** Whether the request is queued in this node's applied state. */
  readonly isWaiting: (request: RequestId) => boolean;
  /** The conditions that the node is waiting for before it can bootstrap or join a cluster, one line each. */
  readonly waitingFor: () => readonly string[];
  /** Adds what the node knows outside its replica. */
  readonly completeStatus: (status: GetStatusAnswer) => GetStatusAnswer;
}

/** The polls of one Acquire start at least this far apart, however early the leader ends them. */
const MIN_POLL_MS = 100;
/** The leader ends a poll 250 ms before its deadline. With less than this left, the client gets `queued`. */
const LAST_POLL_MS = 500;

type Respond = sendUnaryData<PublicResponse>;

/** Creates the handler of all unary methods. It never throws: unexpected errors go to `report` and become INTERNAL. */
export function createHandler(
  context: HandlerContext,
  accountOf: AccountOf,
  report: (error: unknown) => void,
): (call: ServerUnaryCall<WireRequest, PublicResponse>, respond: Respond) => void {
  return (call, respond) => {
    const guarded = (work: () => void): void => {
      try {
        work();
      } catch (error) {
        report(error);
        fail(respond, UNEXPECTED);
      }
    };
    guarded(() => {
      handle(context, accountOf(call), call, respond, guarded);
    });
  };
}

function handle(
  context: HandlerContext,
  account: ResponseAccount | undefined,
  incoming: ServerUnaryCall<WireRequest, PublicResponse>,
  respond: Respond,
  guarded: (work: () => void) => void,
): void {
  const { access } = context;
  const identity = access.identify(incoming);
  const parsed = parseRequest(incoming.request, context.limits);
  if ('problems' in parsed) {
    const denial = access.check(identity, { type: 'invalidRequest' });
    fail(respond, denial ?? failure('INVALID_REQUEST', parsed.problems.join('; ')));
    return;
  }
  const call = withRequestId(parsed.ok);
  const denial = access.check(identity, call);
  if (denial !== undefined) {
    fail(respond, denial);
    return;
  }
  if (!context.calls.attached) {
    respondBeforeBootstrap(context, identity, call, respond);
    return;
  }
  const onResult = (header: Header, result: CallResult): void => {
    // This runs inside the replica's step. A response of the wrong type is a bug and ends the node.
    // A response that cannot be sent only fails its call.
    if (result.type === 'answer') {
      assert(result.answer.type === call.type, () => `expected a response to ${call.type}, got ${result.answer.type}`);
    }
    unsubscribe?.();
    guarded(() => {
      const overload = result.type === 'answer' ? bulkOverload(result.answer, account) : undefined;
      if (overload === undefined) respondWith(context, identity, header, result, respond);
      else fail(respond, overload);
    });
  };
  let unsubscribe: (() => void) | undefined;
  const timeLeft = (): number => timeLeftMs(incoming.getDeadline());
  let id: CallId;
  let nextPoll: NodeJS.Timeout | undefined;
  const open = (): void => {
    const openedAt = performance.now();
    id = context.calls.open(identity.principal, timeLeft(), call, {
      onResult: (header, result) => {
        if (isQueued(result) && incoming instanceof ApiCall && incoming.waits && timeLeft() > LAST_POLL_MS)
          nextPoll = setTimeout(guarded, Math.max(0, openedAt + MIN_POLL_MS - performance.now()), open);
        // An earlier poll has queued the request, so no error may claim that the call had no effect.
        else if (nextPoll !== undefined && result.type === 'failure')
          onResult(header, { ...result, failure: { ...result.failure, outcome: 'unknown' } });
        else onResult(header, result);
      },
    });
  };
  const cancel = (): void => {
    clearTimeout(nextPoll);
    context.calls.cancel(id);
  };
  open();
  if (isLongPoll(call))
    unsubscribe = access.whenDenied(identity, call, (ended) => {
      cancel();
      fail(respond, { ...ended, outcome: 'unknown' });
    });
  incoming.on('cancelled', () => {
    unsubscribe?.();
    cancel();
  });
}

function isQueued(result: CallResult): boolean {
  return result.type === 'answer' && result.answer.type === 'acquire' && result.answer.outcome.type === 'queued';
}

function respondWith(
  context: HandlerContext,
  identity: Identity,
  header: Header,
  result: CallResult,
  respond: Respond,
): void {
  switch (result.type) {
    case 'answer': {
      let { answer } = result;
      if (answer.type === 'getStatus') answer = context.access.statusFor(identity, context.completeStatus(answer));
      respond(null, { header, answer, version: context.version });
      return;
    }
    case 'failure':
      fail(respond, result.failure);
      return;
    case 'notLeader':
      // Routing handles this result between nodes, so it should never reach a client.
      fail(respond, failure('INTERNAL', 'the response came from a node that is not the leader'));
  }
}

/** Generates a request id if the client sent none. The response returns the id to the client. */
function withRequestId(call: ParsedCall): Call {
  if (call.type !== 'acquire') return call;
  return { ...call, requestId: call.requestId ?? (randomUUID() as RequestId) };
}

/**
 * Returns the time until a deadline, capped at `MAX_CALL_MS`, or the default if the call has no deadline. grpc-js
 * itself ends a call whose deadline has passed.
 */
function timeLeftMs(deadline: Date | number): number {
  const at = typeof deadline === 'number' ? deadline : deadline.getTime();
  if (!Number.isFinite(at)) return DEFAULT_CALL_MS;
  return Math.min(MAX_CALL_MS, Math.max(1, at - Date.now()));
}

/** Returns the error for every call except GetStatus before the node has bootstrapped or joined a cluster. */
export function notFormed({ node, waitingFor }: HandlerContext): Failure {
  const waits = waitingFor().join('; ');
  return failure('NOT_FORMED', `node ${node} is not part of a cluster yet: ${waits || 'it is starting'}`);
}

/** Responds without a replica. Only GetStatus succeeds. */
function respondBeforeBootstrap(context: HandlerContext, identity: Identity, call: Call, respond: Respond): void {
  if (call.type !== 'getStatus') {
    fail(respond, notFormed(context));
    return;
  }
  const header = defaultHeader(context);
  const answer: GetStatusAnswer = {
    type: 'getStatus',
    node: context.node,
    leader: undefined,
    role: 'stopped',
    term: 0,
    base: ZERO_REVISION,
    lastRevision: ZERO_REVISION,
    durableRevision: ZERO_REVISION,
    committedRevision: ZERO_REVISION,
    appliedRevision: ZERO_REVISION,
    members: [],
    alarms: context.waitingFor(),
    limits: undefined,
  };
  respondWith(context, identity, header, { type: 'answer', answer, revision: ZERO_REVISION }, respond);
}

/** Returns the response header for use when the replica has not supplied one. */
export function defaultHeader({ cluster, node }: HandlerContext): Header {
  return { cluster, incarnation: '', revision: ZERO_REVISION, node, leader: undefined };
}

function fail(respond: Respond, error: Failure): void {
  respond(callStatusOf(error));
}
