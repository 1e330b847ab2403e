/** Turns the gRPC status of a failed call into a {@link Reply}. */
import type { StatusObject } from '@grpc/grpc-js';
import type { Phase } from '../../wire/grpc-internals/connect-phase.js';
import loadGrpc from '../../wire/grpc-internals/load-grpc.cjs';
import { grpcCauseIn, handshakeProblemIn, systemErrorIn } from '../../wire/grpc-internals/status-text.js';
import { failureFromTrailers } from '../../wire/public/status.js';
import { foreignStatus, type Reply, timeoutReason } from './channel.js';

/** The client sets this trailer itself, because an interceptor can pass on nothing but a status. */
const REPLACING_TOKEN = 'fencepost-internal-replacing-token';

/** Returns the status for a denied call whose retry may have another bearer token. */
export function replacingTokenStatus(denial: StatusObject): StatusObject {
  const { Metadata, status } = loadGrpc();
  const metadata = new Metadata();
  metadata.set(REPLACING_TOKEN, 'true');
  const details = `the bearer token was denied, and is being replaced (${denial.details})`;
  return { code: status.UNAVAILABLE, details, metadata };
}

/** `connected` is true if the call may have been sent. */
export function replyFor(
  error: StatusObject,
  connected: boolean,
  timeoutMs: number,
): Exclude<Reply, { type: 'answer' }> {
  const received = failureFromTrailers(error.details, error.metadata);
  if (received !== undefined) return { type: 'failure', ...received };
  if (error.metadata.get(REPLACING_TOKEN).length > 0)
    return { type: 'noResponse', cause: 'replacingToken', reached: connected, why: error.details };
  const { status } = loadGrpc();
  switch (error.code) {
    // gRPC itself produces these codes when a connection or a node fails.
    case status.UNAVAILABLE:
    case status.DEADLINE_EXCEEDED:
    case status.CANCELLED:
    case status.UNKNOWN:
    case status.INTERNAL:
    case status.ABORTED:
    case status.DATA_LOSS:
    case status.OK:
      return { type: 'noResponse', reached: connected && !wasNeverSent(error), why: describeStatus(error, timeoutMs) };
    // A Fencepost node sends these codes only with a `fencepost-reason` trailer.
    case status.INVALID_ARGUMENT:
    case status.NOT_FOUND:
    case status.ALREADY_EXISTS:
    case status.PERMISSION_DENIED:
    case status.RESOURCE_EXHAUSTED:
    case status.FAILED_PRECONDITION:
    case status.OUT_OF_RANGE:
    case status.UNAUTHENTICATED:
      return foreignStatus('otherStatus', `${status[error.code]}: ${error.details}`);
    case status.UNIMPLEMENTED:
      return foreignStatus('unknownMethod', `UNIMPLEMENTED: ${error.details}`);
  }
}

/** Whether grpc-js failed the call before sending it. A status from the peer would have metadata. */
function wasNeverSent({ code, details, metadata }: StatusObject): boolean {
  const cause = grpcCauseIn(details);
  const foundNoConnection = cause === 'noAddress' || cause === 'noConnection';
  const isFromPeer = Object.keys(metadata.getMap()).length > 0;
  return code === loadGrpc().status.UNAVAILABLE && foundNoConnection && !isFromPeer;
}

/** Messages for the operating system's connection errors. */
const SYSTEM_ERRORS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'the connection broke',
  EPIPE: 'the connection broke',
  ETIMEDOUT: 'connection timed out',
  EHOSTUNREACH: 'no route to this host',
  ENETUNREACH: 'no route to this network',
  ENOTFOUND: 'this host name is not known',
  EAI_AGAIN: 'temporary failure in name resolution',
  EACCES: 'permission to connect was denied',
};

function during(phase: Phase, what: string): string {
  return `${what} (during the ${phase})`;
}

const BROKEN_HANDSHAKE_HINT =
  'check the CA file (FENCEPOST_CA_FILE), and that this is a clientAddress and not an HTTP port';

function describeStatus({ code, details }: StatusObject, timeoutMs: number): string {
  const handshake = handshakeProblemIn(details);
  if (handshake?.cause === 'tls') return handshake.why;
  if (handshake?.cause === 'broken') return during('HTTP/2 handshake', `${handshake.why}; ${BROKEN_HANDSHAKE_HINT}`);
  const cause = grpcCauseIn(details);
  const system = systemErrorIn(details);
  const known = system === undefined ? undefined : SYSTEM_ERRORS[system];
  if (cause === 'noAddress') return during('DNS lookup', known ?? 'this host name is not known');
  if (cause === 'noConnection')
    return system === undefined ? 'no connection' : during('TCP connect', known ?? `no connection (${system})`);
  if (known !== undefined) return known;
  const { status } = loadGrpc();
  if (code === status.DEADLINE_EXCEEDED) return timeoutReason(timeoutMs);
  if (code === status.UNAVAILABLE || code === status.CANCELLED || cause === 'streamReset')
    return 'the connection broke';
  // A stopping node ends its streams without an error.
  if (code === status.OK) return 'the node closed the stream';
  return `the call failed (${status[code]}: ${details})`;
}
