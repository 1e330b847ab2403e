/** A {@link Channel} that makes one unary gRPC call for each send. */
import type { StatusObject } from '@grpc/grpc-js';
import type { Call } from '../../base/api.js';
import { errorMessage } from '../../base/error-message.js';
import { HANDSHAKE_FAILED, handshakeProblemIn } from '../../base/handshake.js';
import { METHOD_OF, encodeCall } from '../../wire/public/methods.js';
import { failureFromTrailers } from '../../wire/public/status.js';
import { type Channel, NOT_A_NODE, REPLACING_TOKEN, type Reply, timeoutReason } from './channel.js';
import type { Phase } from './connect-phase.js';
import { type Connection, GrpcConnection } from './connection.js';
import loadGrpc from './load-grpc.cjs';
import { PLAIN } from './tls.js';

/** Opens a unary channel to `endpoint`, given as `host:port`. Connects with the first call. */
export function openGrpcChannel(endpoint: string, security = PLAIN): Channel {
  const connection = new GrpcConnection(endpoint, security);
  return {
    send: (call, timeoutMs, done) => sendUnary(connection, call, timeoutMs, done),
    connectingPhase: () => connection.connectingPhase(),
    close() {
      connection.close();
    },
  };
}

/** Makes one unary call on `connection`, with the contract of {@link Channel.send}. */
export function sendUnary(
  connection: Connection,
  call: Call,
  timeoutMs: number,
  done: (reply: Reply) => void,
): () => boolean {
  const link = connection.link();
  const mayHaveSent = link.mayHaveSent();
  let open = true;
  const finish = (reply: Reply): void => {
    if (!open) return;
    open = false;
    unwatch();
    done(reply);
  };
  const unary = link.unary(METHOD_OF[call.type].path, encodeCall(call), timeoutMs, (error, bytes) => {
    if (!open) return;
    if (error === null) finish(decodeReply(call.type, bytes));
    else if (error.code === loadGrpc().status.DEADLINE_EXCEEDED && !mayHaveSent()) {
      const why = timeoutReason(timeoutMs, connection.connectingPhase());
      // The watchdog ends with the call, so calls of less than a second would share a hung attempt for ever.
      connection.dropUnlessReady(link);
      finish({ type: 'noResponse', reached: false, why });
    } else finish(replyFor(error, mayHaveSent(), timeoutMs));
  });
  const unwatch = connection.watch(link, (why) => {
    finish({ type: 'noResponse', reached: mayHaveSent(), why });
    unary.cancel();
  });
  return () => {
    const reached = mayHaveSent();
    if (!open) return reached;
    open = false;
    unwatch();
    unary.cancel();
    connection.dropUnlessReady(link);
    return reached;
  };
}

function decodeReply(type: keyof typeof METHOD_OF, bytes: Buffer | undefined): Reply {
  if (bytes === undefined) return { type: 'unexpected', why: 'the response has no message' };
  try {
    return { type: 'answer', ...METHOD_OF[type].responseDeserialize(bytes) };
  } catch (error) {
    return {
      type: 'unexpected',
      why: `the response cannot be decoded: ${errorMessage(error)}`,
    };
  }
}

/** Converts the gRPC status of a failed call to a reply. `connected` is true if the call may have been sent. */
export function replyFor(
  error: StatusObject,
  connected: boolean,
  timeoutMs: number,
): Exclude<Reply, { type: 'answer' }> {
  const received = failureFromTrailers(error.details, error.metadata);
  if (received !== undefined) return { type: 'failure', ...received };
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
    case status.UNIMPLEMENTED:
    case status.UNAUTHENTICATED:
      return {
        type: 'unexpected',
        why: `${NOT_A_NODE} (${status[error.code]}: ${error.details})`,
      };
  }
}

/** The prefixes of the status details with which grpc-js fails a call that had no connection. */
const NO_CONNECTION = 'No connection established';
const NO_ADDRESS = 'Name resolution failed';

/** Whether grpc-js failed the call before sending it. A status from the peer would have metadata. */
function wasNeverSent({ code, details, metadata }: StatusObject): boolean {
  return (
    code === loadGrpc().status.UNAVAILABLE &&
    (details.startsWith(NO_CONNECTION) || details.startsWith(NO_ADDRESS)) &&
    Object.keys(metadata.getMap()).length === 0
  );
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
  if (details.startsWith(REPLACING_TOKEN)) return details;
  const handshake = handshakeProblemIn(details);
  if (handshake !== undefined)
    return handshake.startsWith(HANDSHAKE_FAILED)
      ? handshake
      : during('HTTP/2 handshake', `${handshake}; ${BROKEN_HANDSHAKE_HINT}`);
  const system = /\bE[A-Z_]{3,}\b/.exec(details)?.[0];
  const known = system === undefined ? undefined : SYSTEM_ERRORS[system];
  if (details.startsWith(NO_ADDRESS)) return during('DNS lookup', known ?? 'this host name is not known');
  if (details.startsWith(NO_CONNECTION))
    return system === undefined ? 'no connection' : during('TCP connect', known ?? `no connection (${system})`);
  if (known !== undefined) return known;
  const { status } = loadGrpc();
  if (code === status.DEADLINE_EXCEEDED) return timeoutReason(timeoutMs);
  if (code === status.UNAVAILABLE || code === status.CANCELLED || details.startsWith('Received RST_STREAM'))
    return 'the connection broke';
  return `the call failed (${status[code]}: ${details})`;
}
