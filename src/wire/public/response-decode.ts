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
  EndReason,
  GetAnswer,
  GetStatusAnswer,
  Header,
  LeaseRef,
  LeaseState,
  LeaseView,
  MemberView,
  Metadata,
  NotGrantedReason,
  PeerStatus,
  RoleView,
} from '../../base/api.js';
import { unreachable } from '../../base/assert.js';
import { leasedDomainProblem } from '../../base/domain.js';
import {
  type DirectoryId,
  type Domain,
  type Incarnation,
  isHexId,
  isNodeId,
  type NodeId,
  parseRequestId,
} from '../../base/ids.js';
import { withMinHold } from '../../base/min-hold.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import type { SharedLimits } from '../../base/shared-limits.js';
import { known } from './enums.js';
import { END_REASONS, NOT_GRANTED_REASONS, type PublicResponse, ROLES } from './response-encode.js';
import { readSemaphore, readSemaphoreChanged } from './semaphores.js';
import type {
  WireAcquireResponse,
  WireDomain,
  WireEnded,
  WireGetStatusResponse,
  WireHeader,
  WireInt64,
  WireLease,
  WireLeaseRef,
  WireLimits,
  WireLive,
  WireMember,
  WirePeerStatus,
  WireResponse,
} from './types.js';
import { UnexpectedResponse } from './unexpected-response.js';

/** The fallback for a lease state that this version does not know. */
const UNSPECIFIED_END: EndedView = {
  lease: undefined,
  reason: 'unspecified',
  by: '',
  note: '',
  currentToken: ZERO_REVISION,
};

/** The fallback for an Acquire outcome that this version does not know. */
const UNKNOWN_OUTCOME = { reason: 0, current: null, queueLength: 0, coolDownLeftMs: 0 };

/** Validates a response message and converts it. Throws {@link UnexpectedResponse}. */
export function readResponse(response: WireResponse): PublicResponse {
  const { message } = response;
  const header = 'header' in message && message.header !== null ? readHeader(message.header) : undefined;
  if (response.type === 'getStatus') return readStatus(response.message);
  return { header, answer: readAnswer(response), version: '' };
}

function readAnswer(response: Exclude<WireResponse, { readonly type: 'getStatus' }>): Answer {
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
      return { type: response.type, released, ended: ended === null ? undefined : readEnded(ended) };
    }
    case 'withdraw':
      return { type: response.type };
    case 'verify':
      return { type: response.type, outcome: readState(response.message.current, response.message.ended) };
    case 'get':
      return { type: response.type, ...readGet(response.message.domain) };
    case 'list':
      return {
        type: response.type,
        domains: response.message.domains.map(readDomain),
        next: response.message.nextPageToken,
      };
    case 'forceRelease': {
      const { released, currentToken } = response.message;
      return { type: response.type, released, currentToken: revision('currentToken', currentToken) };
    }
    case 'changeLimits': {
      const { before, after } = response.message;
      return { type: response.type, before: readLimits('before', before), after: readLimits('after', after) };
    }
    case 'changeSemaphore':
      return readSemaphoreChanged(response.message);
    case 'listSemaphores': {
      const { semaphores, nextPageToken } = response.message;
      return { type: response.type, semaphores: semaphores.map(readSemaphore), next: nextPageToken };
    }
    case 'changeMembers': {
      const { done, progress, members } = response.message;
      return { type: response.type, done, progress, members: members.map(readMember) };
    }
    case 'transferLeadership':
      return { type: response.type, leader: node('leaderId', response.message.leaderId) };
    case 'getStateHash': {
      const { nodeId, revision: at, hash } = response.message;
      const text = Buffer.from(hash).toString('hex');
      return { type: response.type, node: node('nodeId', nodeId), revision: revision('revision', at), hash: text };
    }
  }
  return unreachable(response);
}

function readAcquire(message: WireAcquireResponse): AcquireAnswer {
  const requestId = parseRequestId(message.requestId);
  if (requestId === undefined) throw new UnexpectedResponse('requestId', 'is not a UUID');
  const outcome = (): AcquireAnswer['outcome'] => {
    if (message.granted !== undefined) return { type: 'granted', lease: readLease(message.granted) };
    if (message.ended !== undefined) return { type: 'ended', ended: readEnded(message.ended) };
    if (message.queued !== undefined) {
      const { position, current } = message.queued;
      return { type: 'queued', position, current: current === null ? undefined : readLease(current) };
    }
    const { reason, current, queueLength, coolDownLeftMs } = message.notGranted ?? UNKNOWN_OUTCOME;
    return {
      type: 'notGranted',
      reason: known<NotGrantedReason>(NOT_GRANTED_REASONS, reason) ?? 'held',
      current: current === null ? undefined : readLease(current),
      queueLength,
      coolDownLeftMs,
    };
  };
  return { type: 'acquire', requestId, outcome: outcome() };
}

function readState(live: WireLive | undefined, ended: WireEnded | undefined): LeaseState {
  if (live !== undefined) return { type: 'live', ttlMs: live.ttlMs };
  return { type: 'ended', ended: ended === undefined ? UNSPECIFIED_END : readEnded(ended) };
}

/** Converts an Ended message. Throws {@link UnexpectedResponse}. */
export function readEnded(ended: WireEnded): EndedView {
  return {
    lease: ended.lease === null ? undefined : readRef(ended.lease),
    reason: known<EndReason>(END_REASONS, ended.reason) ?? 'unspecified',
    by: ended.by,
    note: ended.note,
    currentToken: revision('currentToken', ended.currentToken),
  };
}

/** Converts a Lease message. Throws {@link UnexpectedResponse}. */
export function readLease(lease: WireLease): LeaseView {
  const { domain: of, token } = readRef(lease);
  return withMinHold(
    {
      domain: of,
      token,
      holder: lease.holder,
      metadata: readMetadata(lease.metadata),
      ttlMs: lease.ttlMs,
      grantedAtUnixMs: integer('grantedAtUnixMs', lease.grantedAtUnixMs),
    },
    lease.minHoldMs,
  );
}

function readRef(ref: WireLeaseRef): LeaseRef {
  const token = revision('token', ref.token);
  if (token === ZERO_REVISION) throw new UnexpectedResponse('token', 'is 0');
  return { domain: domain('domain', ref.domain), token };
}

function readGet(of: WireDomain | null): Omit<GetAnswer, 'type'> {
  if (of === null) throw new UnexpectedResponse('domain', 'is missing');
  // `takeWaiters` has already removed the waiters from the message and decoded them.
  return { ...readDomain(of), waiters: [] };
}

function readDomain(of: WireDomain): DomainView {
  const { leftMs, queueLength, coolDownLeftMs } = of;
  return {
    domain: domain('name', of.name),
    lease: of.lease === null ? undefined : readLease(of.lease),
    leftMs,
    queueLength,
    coolDownLeftMs,
  };
}

function readMetadata(metadata: WireLease['metadata']): Metadata {
  return Object.entries(metadata).sort(([left], [right]) => (left < right ? -1 : 1));
}

/** Converts a ResponseHeader. Throws {@link UnexpectedResponse}. */
export function readHeader(header: WireHeader): Header {
  return {
    cluster: header.cluster,
    incarnation: incarnation(header.incarnation),
    revision: revision('revision', header.revision),
    node: node('nodeId', header.nodeId),
    leader: header.leaderId === '' ? undefined : node('leaderId', header.leaderId),
  };
}

/** Validates a GetStatus response and converts it. Throws {@link UnexpectedResponse}. */
export function readStatus(message: WireGetStatusResponse): PublicResponse & { readonly answer: GetStatusAnswer } {
  const leader = message.leaderId === '' ? undefined : node('leaderId', message.leaderId);
  const appliedRevision = revision('appliedRevision', message.appliedRevision);
  const of = node('nodeId', message.nodeId);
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
      role: known<RoleView>(ROLES, message.role) ?? 'stopped',
      term: integer('term', message.term),
      base: revision('base', message.base),
      lastRevision: revision('lastRevision', message.lastRevision),
      durableRevision: revision('durableRevision', message.durableRevision),
      committedRevision: revision('committedRevision', message.committedRevision),
      appliedRevision,
      members: message.members.map(readMember),
      alarms: message.alarms,
      limits: message.limits === null ? undefined : readLimits('limits', message.limits),
      ...(message.clusterVersion > 0 && {
        clusterVersion: { current: message.clusterVersion, max: message.maxClusterVersion },
      }),
      ...(message.accessDigest !== '' && { accessDigest: message.accessDigest }),
      ...(message.caller !== null && { caller: message.caller }),
      ...(message.peers.length > 0 && { peers: message.peers.map(readPeer) }),
    },
    version: message.version,
  };
}

function readPeer({ nodeId, status, error, unsupported }: WirePeerStatus): PeerStatus {
  const of = node('nodeId', nodeId);
  if (status === null) return unsupported ? { type: 'unsupported', node: of } : { type: 'failed', node: of, error };
  return { type: 'answered', node: of, status: readStatus(status).answer, version: status.version };
}

function readLimits(field: string, limits: WireLimits | null): SharedLimits {
  if (limits === null) throw new UnexpectedResponse(field, 'is missing');
  const { queueLimit, leasesPerPrincipal, waitersPerPrincipal, prefixQuotas } = limits;
  return { queueLimit, leasesPerPrincipal, waitersPerPrincipal, prefixQuotas };
}

function readMember(member: WireMember): MemberView {
  const { directoryId } = member;
  if (directoryId !== '' && !isHexId(directoryId)) throw new UnexpectedResponse('directoryId', 'is not 32 hex digits');
  return {
    node: node('nodeId', member.nodeId),
    directory: directoryId === '' ? undefined : (directoryId as DirectoryId),
    peerAddress: member.peerAddress,
    voter: member.voter,
    reachable: member.reachable,
    lag: integer('lag', member.lag),
  };
}

/** Converts a 64-bit field to a number. Throws `UnexpectedResponse` if it is out of range. */
export function integer(field: string, value: WireInt64): number {
  if (value < 0 || value > Number.MAX_SAFE_INTEGER) {
    throw new UnexpectedResponse(field, `is ${value.toString()}, not from 0 to 2^53 - 1`);
  }
  return Number(value);
}

/** A revision, or 0. Throws {@link UnexpectedResponse}. */
export function revision(field: string, value: WireInt64): Revision {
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
export function domain(field: string, value: string): Domain {
  const problem = leasedDomainProblem(value);
  if (problem !== undefined) throw new UnexpectedResponse(field, problem);
  return value as Domain;
}
