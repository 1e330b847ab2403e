/** The steps between a decoded request and its response. Unary calls, streams and pipelined operations share them. */
import { randomUUID } from 'node:crypto';
import type { Answer, Call, GetStatusAnswer, Header } from '../../../base/api.js';
import { violation } from '../../../base/assert.js';
import { failure, type Failure } from '../../../base/errors.js';
import type { NodeId, RequestId } from '../../../base/ids.js';
import { ZERO_REVISION } from '../../../base/revision.js';
import { isLongPoll } from '../../../core/replica/access/denial.js';
import type { CallId, CallResult, Principal } from '../../../core/replica/types.js';
import { parseRequest, type TtlLimits } from '../../../wire/public/request-parse.js';
import type { PublicResponse } from '../../../wire/public/response-encode.js';
import type { WireRequest } from '../../../wire/public/messages.js';
import type { AccessControl } from '../access/access-control.js';
import type { Identity } from '../access/identity.js';
import type { Action } from '../../../core/replica/access/policy.js';
import type { CallAccount } from './account.js';
import type { CallTable } from './call-table.js';
import type { IncomingCall, ResultReceiver } from './call.js';
import { type FleetPace, withoutSlack } from './fleet-pace.js';
import type { CallMeter } from './meter.js';
import type { WatchTable } from './watch-table.js';

/** A Renew response with more ended leases than this is large. Each takes up to 1.3 KiB; a live one, a few bytes. */
const FEW_ENDED_LEASES = 16;

/** The parts of the node that the handlers use. */
export interface HandlerContext {
  readonly node: NodeId;
  readonly cluster: string;
  readonly version: string;
  readonly limits: TtlLimits;
  readonly access: AccessControl;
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

/** A result that a client may see. */
export type ClientResult = Exclude<CallResult, { readonly type: 'notLeader' }>;

/** An identified caller's way to the replica. It lasts for one RPC, which may carry many requests. */
export class Session {
  readonly #context: HandlerContext;
  readonly #identity: Identity;
  readonly #account: CallAccount | undefined;
  readonly #pace: FleetPace;

  constructor(context: HandlerContext, identity: Identity, account: CallAccount | undefined, pace: FleetPace) {
    this.#pace = pace;
    this.#context = context;
    this.#identity = identity;
    this.#account = account;
  }

  get principal(): Principal {
    return this.#identity.principal;
  }

  /** Whether this caller is told a pace and a slack. */
  get #hasPace(): boolean {
    return this.#pace.ms > 0;
  }

  /** Validates a request and checks its role. An Acquire without a request id gets one, which its response returns. */
  admit(request: WireRequest): Call | Failure {
    const parsed = parseRequest(request, this.#context.limits);
    if ('problems' in parsed) return this.invalid(parsed.problems);
    const { ok } = parsed;
    if (ok.type !== request.type) throw violation`a request of type ${request.type} was parsed as ${ok.type}`;
    const needsId = ok.type === 'acquire' && ok.requestId === undefined;
    const call = needsId ? { ...ok, requestId: randomUUID() as RequestId } : (ok as Call);
    return this.check(call) ?? call;
  }

  /** Returns the error for a request that failed validation. Only a principal with a role learns the problems. */
  invalid(problems: readonly string[]): Failure {
    return this.check({ type: 'invalidRequest' }) ?? failure('INVALID_REQUEST', problems.join('; '));
  }

  /** Returns undefined if the current policy allows `action`. Otherwise audits the denial and returns its error. */
  check(action: Action): Failure | undefined {
    return this.#context.access.check(this.#identity, action);
  }

  /** Whether the current policy lets the caller see `domain`. */
  mayRead(domain: string): boolean {
    return this.#context.access.mayRead(this.#identity, domain);
  }

  /**
   * Checks `action` again after each change of the policy, until `call` closes or the returned function is called. Calls
   * `denied` at most once, and `allowed` after each other change.
   */
  whenDenied(call: IncomingCall, action: Action, denied: (denial: Failure) => void, allowed?: () => void): () => void {
    const unsubscribe = this.#context.access.onChange(() => {
      const denial = this.check(action);
      if (denial === undefined) allowed?.();
      else {
        unsubscribe();
        denied(denial);
      }
    });
    call.onClose(unsubscribe);
    return unsubscribe;
  }

  /** Dispatches an admitted call, or returns an error if the replica has not started. See {@link CallTable.open}. */
  open(call: Call, timeoutMs: number, receiver: ResultReceiver): CallId | Failure {
    const { calls } = this.#context;
    if (!calls.attached) return notFormed(this.#context);
    const defer = this.#pace.gathers(call, this.#account?.connection) ? this.#pace.gather : undefined;
    // A proxy limits the duration of a unary call, so only the polls on a stream may be extended.
    const fromFleet = isLongPoll(call) && this.#account?.isBidirectional === true && this.#hasPace;
    return calls.open(this.principal, timeoutMs, call, receiver, defer, fromFleet);
  }

  /** See {@link AccessControl.routeFor}. */
  routeFor(route: string): string {
    return this.#context.access.routeFor(this.#identity, route);
  }

  /** Cancels a call that {@link open} has dispatched. */
  cancel(id: CallId): void {
    this.#context.calls.cancel(id);
  }

  /** See {@link HandlerContext.isWaiting}. */
  isWaiting(request: RequestId): boolean {
    return this.#context.isWaiting(request);
  }

  /** Returns what the client gets for the replica's result. A response of the wrong type is a bug and ends the node. */
  resultFor(call: Call, result: CallResult): ClientResult {
    if (result.type === 'failure') return result;
    // Routing handles this result between nodes, so it should never reach a client.
    if (result.type === 'notLeader')
      return { type: 'failure', failure: failure('INTERNAL', 'the response came from a node that is not the leader') };
    const plain = withoutSlack(result.answer);
    const hasSlack = plain !== result.answer;
    const answer = hasSlack && this.#hasPace ? result.answer : plain;
    const shown = answer === result.answer ? result : { ...result, answer };
    if (answer.type !== call.type) throw violation`expected a response to ${call.type}, got ${answer.type}`;
    if (!isBulk(answer)) return shown;
    const overload = this.#account?.overload(answer.type === 'list' || answer.type === 'get' ? 'not-done' : 'unknown');
    return overload === undefined ? shown : { type: 'failure', failure: overload };
  }

  /** Returns what the client gets for the replica's header. */
  headerFor(header: Header): Header {
    return this.#pace.stamp(header);
  }

  /** Builds a unary response. A status shows only what this caller may see. */
  responseOf(call: Call, header: Header, answer: Answer): PublicResponse {
    const { access, completeStatus, version } = this.#context;
    if (call.type !== 'getStatus' || answer.type !== 'getStatus')
      return { header: this.headerFor(header), answer, version };
    const status = completeStatus(answer);
    const shown = access.statusFor(this.#identity, status);
    return { header: this.headerFor(header), answer: shown, version };
  }

  /** Returns the response header for use when the replica has not supplied one. */
  defaultHeader(): Header {
    const { cluster, node } = this.#context;
    return { cluster, incarnation: '', revision: ZERO_REVISION, node, leader: undefined };
  }

  /** Returns the status of a node whose replica has not started. */
  statusBeforeBootstrap(): GetStatusAnswer {
    return {
      type: 'getStatus',
      node: this.#context.node,
      leader: undefined,
      role: 'stopped',
      term: 0,
      base: ZERO_REVISION,
      lastRevision: ZERO_REVISION,
      durableRevision: ZERO_REVISION,
      committedRevision: ZERO_REVISION,
      appliedRevision: ZERO_REVISION,
      members: [],
      alarms: this.#context.waitingFor(),
      limits: undefined,
    };
  }
}

/** Returns the error for every call except GetStatus before the node has bootstrapped or joined a cluster. */
export function notFormed({ node, waitingFor }: HandlerContext): Failure {
  const waits = waitingFor().join('; ');
  return failure('NOT_FORMED', `node ${node} is not part of a cluster yet: ${waits || 'it is starting'}`);
}

/**
 * Whether a response may be large, and so is replaced by an error if the client has too many unread responses. The kind
 * of response decides, not its size, because encoding a page only to discard it would take milliseconds. Grants and
 * releases are never replaced.
 */
function isBulk(answer: Answer): boolean {
  if (answer.type === 'renew') return answer.results.filter(({ type }) => type === 'ended').length > FEW_ENDED_LEASES;
  if (answer.type === 'acquire') {
    return 'current' in answer.outcome && (answer.outcome.current?.metadata.length ?? 0) > 0;
  }
  return answer.type === 'list' || answer.type === 'get';
}
