/** Builds the response messages that a server sends. A view with the field names of its message is encoded as it is. */
import type { AcquireAnswer, Answer, DomainView, GetStatusAnswer, Header, MemberView } from '../../base/api.js';
import type { Init } from '../codec/message.js';
import type * as v1 from '../generated/v1.js';
import type { CallType, ResponseMessages } from './messages.js';

/** A response with its header and the server's version. */
export interface PublicResponse {
  /** Undefined only in forwarded responses, and in the ClusterService responses that have no header. */
  readonly header: Header | undefined;
  readonly answer: Answer;
  /** The server's software version in a GetStatus response, and '' in any other. */
  readonly version: string;
}

/** Builds the message for a response. */
export function responseOf({ header: of, answer, version }: PublicResponse): Init<ResponseMessages[CallType]> {
  const header = of && wireHeader(of);
  switch (answer.type) {
    case 'acquire':
      return wireAcquire(header, answer);
    case 'renew':
      return { header, results: answer.results.map((state) => (state.type === 'live' ? { live: state } : state)) };
    case 'release':
      return { header, released: answer.released, ended: answer.ended };
    case 'withdraw':
    case 'lifeline':
      return { header };
    case 'verify':
      return answer.outcome.type === 'live'
        ? { header, current: answer.outcome }
        : { header, ended: answer.outcome.ended };
    case 'get':
      return { header, domain: wireDomain(answer) };
    case 'list':
      return { header, domains: answer.domains.map(wireDomain), nextPageToken: answer.next, scan: answer.scan };
    case 'getHistory':
    case 'forceRelease':
    case 'changeLimits':
    case 'changeSemaphore':
    case 'changeSchedule':
      return answer;
    case 'listSemaphores':
    case 'listSchedules':
      return { ...answer, nextPageToken: answer.next };
    case 'changeMembers':
      return { ...answer, members: answer.members.map(wireMember) };
    case 'transferLeadership':
      return { leaderId: answer.leader };
    case 'getStatus':
      return wireStatus(of, answer, version);
    case 'getStateHash':
      return { ...answer, nodeId: answer.node, hash: Buffer.from(answer.hash, 'hex') };
  }
}

/** Builds a ResponseHeader message. */
export function wireHeader({ cluster, incarnation, revision, node, leader, paceMs = 0 }: Header): v1.ResponseHeader {
  return { cluster, incarnation, revision, nodeId: node, leaderId: leader ?? '', paceMs };
}

function wireAcquire(
  header: v1.ResponseHeader | undefined,
  { requestId, outcome }: AcquireAnswer,
): Init<v1.AcquireResponse> {
  switch (outcome.type) {
    case 'granted':
      return { header, requestId, granted: outcome.lease };
    case 'queued':
      return { header, requestId, queued: outcome };
    case 'notGranted':
      return { header, requestId, notGranted: outcome };
    case 'ended':
      return { header, requestId, ended: outcome.ended };
  }
}

/** A peer's status gets the cluster and incarnation of `header`, because only such a peer responds. */
function wireStatus(header: Header | undefined, status: GetStatusAnswer, version: string): Init<v1.GetStatusResponse> {
  return {
    ...status,
    cluster: header?.cluster,
    incarnation: header?.incarnation,
    nodeId: status.node,
    leaderId: status.leader,
    members: status.members.map(wireMember),
    version,
    clusterVersion: status.clusterVersion?.current,
    maxClusterVersion: status.clusterVersion?.max,
    peers: status.peers?.map((peer) => ({
      nodeId: peer.node,
      status: peer.type === 'answered' ? wireStatus(header, peer.status, peer.version) : undefined,
      error: peer.type === 'failed' ? peer.error : '',
    })),
  };
}

function wireDomain(view: DomainView): Init<v1.Domain> {
  return { name: view.domain, ...view };
}

function wireMember(member: MemberView): Init<v1.Member> {
  return { ...member, ...member.verdict, nodeId: member.node, directoryId: member.directory };
}
