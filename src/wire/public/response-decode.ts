/**
 * Validates response messages on the client. A newer server may send values that this version does not know. They are
 * read conservatively: the lease is not granted, or has ended for an unspecified reason. A value that no server version
 * sends throws {@link UnexpectedResponse}.
 */
import type {
  AcquireAnswer,
  Answer,
  DomainView,
  EndedView,
  GetAnswer,
  GetStatusAnswer,
  Header,
  LeaseRef,
  LeaseState,
  LeaseView,
  ListAnswer,
  MemberView,
  PeerStatus,
} from '../../base/api.js';
import type { LimitCheckView } from '../../base/missed-work.js';
import type { LifelineStatus } from '../../base/lifeline.js';
import { unreachable } from '../../base/assert.js';
import { domainProblem, leasedDomainProblem } from '../../base/domain.js';
import type { GetHistoryAnswer } from '../../base/history.js';
import {
  type DirectoryId,
  type Domain,
  type Incarnation,
  isHexId,
  isNodeId,
  type NodeId,
  parseRequestId,
} from '../../base/ids.js';
import { withOptions } from '../../base/lease-options.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { RunEnd, RunView, ScheduleView } from '../../base/schedules.js';
import type { SemaphoreView } from '../../base/semaphores.js';
import { decode, type Int64, type MessageType } from '../codec/message.js';
import type * as v1 from '../generated/v1.js';
import type { WireResponse } from './messages.js';
import type { PublicResponse } from './response-encode.js';

/** Thrown for a response that no Fencepost node would send. The server is another service, or is broken. */
export class UnexpectedResponse extends Error {
  override readonly name = 'UnexpectedResponse';

  /** `field` is the field's TypeScript name, and `problem` completes the sentence. */
  constructor(field: string, problem: string, options?: ErrorOptions) {
    super(`${field} ${problem}`, options);
  }
}

/** The fallback for a lease state that this version does not know. */
const UNSPECIFIED_END: EndedView = {
  lease: undefined,
  reason: 'unspecified',
  by: '',
  note: '',
  currentToken: ZERO_REVISION,
};

/** The fallback for an Acquire outcome that this version does not know. */
const UNKNOWN_OUTCOME = { reason: 0, current: undefined, queueLength: 0, coolDownLeftMs: 0 };

/** Decodes a response without validating it. Throws {@link UnexpectedResponse} for malformed bytes. */
export function decodeResponse<T extends object>(type: MessageType<T>, bytes: Uint8Array): T {
  try {
    return decode(type, bytes);
  } catch (error) {
    throw new UnexpectedResponse('the response', `is not a valid ${type.name}`, { cause: error });
  }
}

/** Validates a response message and converts it. Throws {@link UnexpectedResponse}. */
export function readResponse(response: WireResponse): PublicResponse {
  const { message } = response;
  const header = 'header' in message && message.header !== undefined ? readHeader(message.header) : undefined;
  if (response.type === 'getStatus') return readStatus(response.message);
  return { header, answer: readAnswer(response), version: '' };
}

/** Like {@link readResponse}, without the header. */
export function readAnswer(response: Exclude<WireResponse, { readonly type: 'getStatus' }>): Answer {
  switch (response.type) {
    case 'acquire':
      return readAcquire(response.message);
    case 'renew':
      return {
        type: response.type,
        results: response.message.results.map(({ live, ended }) => readState(live, ended)),
      };
    case 'release': {
      const { released, ended } = response.message;
      return { type: response.type, released, ended: ended && readEnded(ended) };
    }
    case 'withdraw':
    case 'lifeline':
      return { type: response.type };
    case 'verify':
      return { type: response.type, outcome: readState(response.message.current, response.message.ended) };
    case 'get':
      return readGet(required('domain', response.message.domain));
    case 'list':
      return readList(response.message);
    case 'forceRelease': {
      const { released, currentToken } = response.message;
      return { type: response.type, released, currentToken: revision('currentToken', currentToken) };
    }
    case 'changeLimits': {
      const { before, after } = response.message;
      return { type: response.type, before: required('before', before), after: required('after', after) };
    }
    case 'changeSemaphore': {
      const { outcome: sent, before } = response.message;
      const outcome = known(sent);
      if (outcome === undefined) throw new UnexpectedResponse('outcome', `is ${sent}, which is not known`);
      return { type: response.type, outcome, before: before && readSemaphore(before) };
    }
    case 'listSemaphores': {
      const { semaphores, nextPageToken } = response.message;
      return { type: response.type, semaphores: semaphores.map(readSemaphore), next: nextPageToken };
    }
    case 'changeSchedule': {
      const { outcome: sent, dueAtUnixMs } = response.message;
      const outcome = known(sent);
      if (outcome === undefined) throw new UnexpectedResponse('outcome', `is ${sent}, which is not known`);
      return { type: response.type, outcome, dueAtUnixMs: integer('dueAtUnixMs', dueAtUnixMs) };
    }
    case 'listSchedules': {
      const { schedules, nextPageToken } = response.message;
      return { type: response.type, schedules: schedules.map(readSchedule), next: nextPageToken };
    }
    case 'changeMembers': {
      const { done, progress, members } = response.message;
      return { type: response.type, done, progress, members: members.map(readMember) };
    }
    case 'transferLeadership':
      return { type: response.type, leader: node('leaderId', response.message.leaderId) };
    case 'getHistory':
      return readHistory(response.message);
    case 'getStateHash': {
      const { nodeId, revision: at, hash } = response.message;
      const text = Buffer.from(hash).toString('hex');
      return { type: response.type, node: node('nodeId', nodeId), revision: revision('revision', at), hash: text };
    }
  }
  return unreachable(response);
}

/** Validates a page of history. Throws {@link UnexpectedResponse}. */
export function readHistory({ tenures, gaps, nextPageToken }: v1.GetHistoryResponse): GetHistoryAnswer {
  return {
    type: 'getHistory',
    tenures: tenures.map((tenure) => ({
      ...tenure,
      token: integer('token', tenure.token),
      sharedToken: integer('sharedToken', tenure.sharedToken),
      grantedAtUnixMs: integer('grantedAtUnixMs', tenure.grantedAtUnixMs),
      endedAtUnixMs: integer('endedAtUnixMs', tenure.endedAtUnixMs),
      endedRevision: integer('endedRevision', tenure.endedRevision),
    })),
    gaps: gaps.map((gap) => ({
      ...gap,
      fromUnixMs: integer('fromUnixMs', gap.fromUnixMs),
      toUnixMs: integer('toUnixMs', gap.toUnixMs),
    })),
    nextPageToken,
  };
}

function readAcquire(message: v1.AcquireResponse): AcquireAnswer {
  const requestId = parseRequestId(message.requestId);
  if (requestId === undefined) throw new UnexpectedResponse('requestId', 'is not a UUID');
  const outcome = (): AcquireAnswer['outcome'] => {
    if (message.granted !== undefined) return { type: 'granted', lease: readLease(message.granted) };
    if (message.ended !== undefined) return { type: 'ended', ended: readEnded(message.ended) };
    if (message.queued !== undefined) {
      const { position, current, slackMs } = message.queued;
      return { type: 'queued', position, current: current && readLease(current), ...(slackMs > 0 && { slackMs }) };
    }
    const { reason, current, queueLength, coolDownLeftMs } = message.notGranted ?? UNKNOWN_OUTCOME;
    return {
      type: 'notGranted',
      reason: known(reason) ?? 'held',
      current: current && readLease(current),
      queueLength,
      coolDownLeftMs,
    };
  };
  return { type: 'acquire', requestId, outcome: outcome() };
}

function readState(live: v1.Live | undefined, ended: v1.Ended | undefined): LeaseState {
  if (live !== undefined) return { type: 'live', ttlMs: live.ttlMs };
  return { type: 'ended', ended: ended === undefined ? UNSPECIFIED_END : readEnded(ended) };
}

/** Converts an Ended message. Throws {@link UnexpectedResponse}. */
export function readEnded(ended: v1.Ended): EndedView {
  return {
    lease: ended.lease && readRef(ended.lease),
    reason: known(ended.reason) ?? 'unspecified',
    by: ended.by,
    note: ended.note,
    currentToken: revision('currentToken', ended.currentToken),
  };
}

/** Converts a Lease message. Throws {@link UnexpectedResponse}. */
export function readLease(lease: v1.Lease): LeaseView {
  const { domain: of, token } = readRef(lease);
  const { holder, metadata, ttlMs } = lease;
  const grantedAtUnixMs = integer('grantedAtUnixMs', lease.grantedAtUnixMs);
  const view = withOptions({ domain: of, token, holder, metadata, ttlMs, grantedAtUnixMs }, lease);
  if (lease.run !== undefined) return { ...view, run: readRun(lease.run) };
  if (lease.share !== undefined) return { ...view, share: readRef(lease.share) };
  return lease.lifeline === undefined ? view : { ...view, lifeline: readLifeline(lease.lifeline) };
}

function readLifeline(status: v1.LifelineStatus): LifelineStatus {
  const closedAtUnixMs = integer('closedAtUnixMs', status.closedAtUnixMs);
  return { ...status, state: known(status.state) ?? 'unspecified', closedAtUnixMs };
}

function readRef(ref: v1.LeaseRef): LeaseRef {
  return { domain: domain('domain', ref.domain), token: positive('token', ref.token) };
}

function readGet(of: v1.Domain): GetAnswer {
  const waiters = of.waiters.map((waiter) => ({
    ...waiter,
    queuedAtUnixMs: integer('queuedAtUnixMs', waiter.queuedAtUnixMs),
  }));
  return { type: 'get', ...readDomain(of), waiters };
}

function readList({ domains, nextPageToken, scan }: v1.ListResponse): ListAnswer {
  return {
    type: 'list',
    domains: domains.map(readDomain),
    next: nextPageToken,
    ...(scan && { scan: { ...scan, nowUnixMs: integer('nowUnixMs', scan.nowUnixMs) } }),
  };
}

function readDomain(of: v1.Domain): DomainView {
  const { leftMs, queueLength, coolDownLeftMs, details } = of;
  return {
    domain: domain('name', of.name),
    lease: of.lease && readLease(of.lease),
    leftMs,
    queueLength,
    coolDownLeftMs,
    ...(details && {
      details: { ...details, waitingSinceUnixMs: integer('waitingSinceUnixMs', details.waitingSinceUnixMs) },
    }),
  };
}

/** Converts a ResponseHeader. Throws {@link UnexpectedResponse}. */
export function readHeader(header: v1.ResponseHeader): Header {
  return {
    cluster: header.cluster,
    incarnation: incarnation(header.incarnation),
    revision: revision('revision', header.revision),
    node: node('nodeId', header.nodeId),
    leader: header.leaderId === '' ? undefined : node('leaderId', header.leaderId),
    ...(header.paceMs > 0 && { paceMs: header.paceMs }),
  };
}

/** Validates a GetStatus response and converts it. Throws {@link UnexpectedResponse}. */
export function readStatus(message: v1.GetStatusResponse): PublicResponse & { readonly answer: GetStatusAnswer } {
  const leader = message.leaderId === '' ? undefined : node('leaderId', message.leaderId);
  const appliedRevision = revision('appliedRevision', message.appliedRevision);
  const of = node('nodeId', message.nodeId);
  const grantFreezeLeftMs = integer('grantFreezeLeftMs', message.grantFreezeLeftMs);
  const withoutBackupMs = integer('withoutBackupMs', message.withoutBackupMs);
  return {
    header: {
      cluster: message.cluster,
      incarnation: incarnation(message.incarnation),
      revision: appliedRevision,
      node: of,
      leader,
    },
    answer: {
      type: 'getStatus',
      node: of,
      leader,
      role: known(message.role) ?? 'stopped',
      term: integer('term', message.term),
      base: revision('base', message.base),
      lastRevision: revision('lastRevision', message.lastRevision),
      durableRevision: revision('durableRevision', message.durableRevision),
      committedRevision: revision('committedRevision', message.committedRevision),
      appliedRevision,
      members: message.members.map(readMember),
      alarms: message.alarms,
      ...(message.warnings.length > 0 && { warnings: message.warnings }),
      ...(message.limitChecks.length > 0 && { limitChecks: message.limitChecks.map(readLimitCheck) }),
      limits: message.limits,
      ...(message.clusterVersion > 0 && {
        clusterVersion: { current: message.clusterVersion, max: message.maxClusterVersion },
      }),
      ...(message.accessDigest !== '' && { accessDigest: message.accessDigest }),
      ...(message.initRun !== '' && { initRun: message.initRun }),
      ...(message.stopping && { stopping: true }),
      ...(grantFreezeLeftMs > 0 && { grantFreezeLeftMs }),
      ...(withoutBackupMs > 0 && { withoutBackupMs }),
      ...(message.caller !== undefined && { caller: message.caller }),
      ...(message.peers.length > 0 && { peers: message.peers.map(readPeer) }),
    },
    version: message.version,
  };
}

function readLimitCheck(check: v1.LimitCheck): LimitCheckView {
  return { ...check, limitMs: integer('limitMs', check.limitMs), ageMs: integer('ageMs', check.ageMs) };
}

function readPeer({ nodeId, status, error }: v1.PeerStatus): PeerStatus {
  const of = node('nodeId', nodeId);
  if (status === undefined) return { type: 'failed', node: of, error };
  return { type: 'answered', node: of, status: readStatus(status).answer, version: status.version };
}

function readSemaphore(semaphore: v1.Semaphore): SemaphoreView {
  return { ...semaphore, name: domain('name', semaphore.name, domainProblem) };
}

function readSchedule(schedule: v1.Schedule): ScheduleView {
  const { run, lastSuccess, lastError, lastSkip } = schedule;
  return {
    ...schedule,
    domain: domain('domain', schedule.domain, domainProblem),
    spec: required('spec', schedule.spec),
    state: known(schedule.state) ?? 'unspecified',
    run: run && readRun(run),
    nextDueAtUnixMs: integer('nextDueAtUnixMs', schedule.nextDueAtUnixMs),
    lastSuccess: lastSuccess && readRunEnd(lastSuccess),
    lastError: lastError && readRunEnd(lastError),
    lastSkip: lastSkip && readRunEnd(lastSkip),
  };
}

function readRun({ dueAtUnixMs, attempt }: v1.Run): RunView {
  return { dueAtUnixMs: integer('dueAtUnixMs', dueAtUnixMs), attempt };
}

function readRunEnd(end: v1.RunEnd): RunEnd {
  return { ...end, dueAtUnixMs: integer('dueAtUnixMs', end.dueAtUnixMs), atUnixMs: integer('atUnixMs', end.atUnixMs) };
}

function readMember(member: v1.Member): MemberView {
  const { directoryId } = member;
  if (directoryId !== '' && !isHexId(directoryId)) throw new UnexpectedResponse('directoryId', 'is not 32 hex digits');
  return {
    node: node('nodeId', member.nodeId),
    directory: directoryId === '' ? undefined : (directoryId as DirectoryId),
    peerAddress: member.peerAddress,
    voter: member.voter,
    reachable: member.reachable,
    lag: integer('lag', member.lag),
    ...(member.condition !== '' && { verdict: { condition: member.condition, reason: member.reason } }),
    ...(member.evidenceAgeMs !== undefined && { evidenceAgeMs: member.evidenceAgeMs }),
  };
}

/** Returns a nested message. Throws {@link UnexpectedResponse} if it is unset. */
export function required<T>(field: string, message: T | undefined): T {
  if (message === undefined) throw new UnexpectedResponse(field, 'is missing');
  return message;
}

/** Returns an enum value, or undefined if it is unspecified or comes from a newer version. */
function known<Label extends string>(value: Label | 'unspecified' | number): Label | undefined {
  return typeof value === 'number' || value === 'unspecified' ? undefined : value;
}

/** Converts a 64-bit field to a number. Throws `UnexpectedResponse` if it is out of range. */
export function integer(field: string, value: Int64): number {
  if (value < 0 || value > Number.MAX_SAFE_INTEGER) {
    throw new UnexpectedResponse(field, `is ${value.toString()}, not from 0 to 2^53 - 1`);
  }
  return Number(value);
}

/** A revision other than 0. Throws {@link UnexpectedResponse}. */
export function positive(field: string, value: Int64): Revision {
  if (value === 0) throw new UnexpectedResponse(field, 'is 0');
  return revision(field, value);
}

function revision(field: string, value: Int64): Revision {
  return integer(field, value) as Revision;
}

function node(field: string, value: string): NodeId {
  if (!isNodeId(value)) throw new UnexpectedResponse(field, 'is not a valid node id');
  return value;
}

function incarnation(value: string): Incarnation | '' {
  if (value !== '' && !isHexId(value)) throw new UnexpectedResponse('incarnation', 'is not 32 hex digits');
  return value as Incarnation | '';
}

/** A domain or a slot. Throws {@link UnexpectedResponse}. */
export function domain(field: string, value: string, problemOf = leasedDomainProblem): Domain {
  const problem = problemOf(value);
  if (problem !== undefined) throw new UnexpectedResponse(field, problem);
  return value as Domain;
}
