/** A {@link Channel} that makes one unary gRPC call for each send. */
import type { Call } from '../../base/api.js';
import { errorMessage } from '../../base/error-message.js';
import loadGrpc from '../../wire/grpc-internals/load-grpc.cjs';
import { METHOD_OF, encodeCall } from '../../wire/public/methods.js';
import { type Channel, type Dialing, type Reply, timeoutReason } from './channel.js';
import { type Connection, GrpcConnection } from './connection.js';
import { replyFor } from './status.js';
import { PLAIN } from './tls.js';

/** Opens a unary channel to `endpoint`, given as `host:port`. Connects with the first call. */
export function openGrpcChannel(endpoint: string, security = PLAIN, dialing?: Dialing): Channel {
  const connection = new GrpcConnection(endpoint, security, {}, dialing);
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
    stopWatchdog();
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
  const stopWatchdog = connection.startWatchdog(link, (why) => {
    finish({ type: 'noResponse', reached: mayHaveSent(), why });
    unary.cancel();
  });
  return () => {
    const reached = mayHaveSent();
    if (!open) return reached;
    open = false;
    stopWatchdog();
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
