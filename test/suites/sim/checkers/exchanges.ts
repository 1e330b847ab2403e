/** Test helpers that feed calls and responses to a checker. They use one domain and small tokens and times. */
import type { Answer, Call } from '../../../../src/base/api.js';
import { failure } from '../../../../src/base/errors.js';
import type { Domain, Incarnation, NodeId } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import { requestId } from '../../../client/world.js';
import type { Attempt, AttemptObserver } from '../clients/attempts.js';

/** The domain of every call. */
export const DOMAIN = 'd' as Domain;
/** The TTL of every lease. It is safe for 940 ms of the holder's clock. */
export const TTL_MS = 1_000;
/** The incarnation that responds to a call by default. */
export const INCARNATION = 'a'.repeat(32) as Incarnation;

/** Overrides for one call. By default the client's clock is exact and {@link INCARNATION} responds. */
export interface CallOverrides {
  readonly client?: string;
  readonly rate?: number;
  readonly incarnation?: Incarnation;
  /** The revision in the response header. */
  readonly revision?: number;
}

let numbers = 0;

/** Returns a call that was sent and has no response yet. */
export function attempt(call: Call, sentAt: number, { client = 'c1', rate = 1 }: CallOverrides = {}): Attempt {
  numbers++;
  return {
    number: numbers,
    client,
    process: `${client}.1`,
    rate,
    node: 'n1' as NodeId,
    call,
    sentAt,
    respondedWith: undefined,
    reply: undefined,
    receivedAt: undefined,
  };
}

/** Feeds a call and then its response to a checker. */
export function exchange(
  checker: AttemptObserver,
  call: Call,
  sentAt: number,
  receivedAt: number,
  answer: Answer,
  overrides: CallOverrides = {},
): void {
  const { incarnation = INCARNATION, revision = 1 } = overrides;
  const sent = attempt(call, sentAt, overrides);
  checker.sent(sent);
  const header = {
    cluster: 'sim',
    incarnation,
    revision: revision as Revision,
    node: 'n1' as NodeId,
    leader: undefined,
  };
  const reply: Reply = { type: 'answer', header, answer, version: '' };
  checker.replied(Object.assign(sent, { reply, receivedAt }));
}

/** Returns an acquire with the nth request id. */
export function acquireOf(n: number, seenRevision = 1): Extract<Call, { type: 'acquire' }> {
  return {
    type: 'acquire',
    domain: DOMAIN,
    requestId: requestId(n),
    holder: 'h',
    ttlMs: TTL_MS,
    waitMs: 0,
    metadata: [],
    coolDownMs: 0,
    slots: 1,
    seenRevision: seenRevision as Revision,
  };
}

/** Feeds an exchange in which the nth request is granted `token`. */
export function grant(
  checker: AttemptObserver,
  n: number,
  token: number,
  sentAt: number,
  receivedAt: number,
  overrides: CallOverrides & { readonly seenRevision?: number } = {},
): void {
  const call = acquireOf(n, overrides.seenRevision ?? 1);
  const lease = {
    domain: DOMAIN,
    token: token as Revision,
    holder: 'h',
    metadata: [],
    ttlMs: TTL_MS,
    grantedAtUnixMs: 1,
  };
  const answer: Answer = { type: 'acquire', requestId: call.requestId, outcome: { type: 'granted', lease } };
  exchange(checker, call, sentAt, receivedAt, answer, overrides);
}

/** Feeds a renewal of `token` and its response. */
export function renewal(
  checker: AttemptObserver,
  token: number,
  sentAt: number,
  receivedAt: number,
  type: 'live' | 'ended' = 'live',
): void {
  const lease = ref(token);
  const ended = { lease, reason: 'expired', by: '', note: '', currentToken: 0 as Revision } as const;
  exchange(checker, { type: 'renew', leases: [lease] }, sentAt, receivedAt, {
    type: 'renew',
    results: [type === 'live' ? { type, ttlMs: TTL_MS } : { type, ended }],
  });
}

/** Returns the reference to the lease with `token`. */
export function ref(token: number): { readonly domain: Domain; readonly token: Revision } {
  return { domain: DOMAIN, token: token as Revision };
}

/** Feeds a call that the node fails with `reason`. */
export function rejection(checker: AttemptObserver, call: Call, at: number, reason: 'INTERNAL' | 'NO_LEADER'): void {
  const sent = attempt(call, at - 1);
  checker.sent(sent);
  const reply: Reply = { type: 'failure', failure: failure(reason, 'said'), retryDelayMs: 0 };
  checker.replied(Object.assign(sent, { reply, receivedAt: at }));
}
