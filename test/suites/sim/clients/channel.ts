/**
 * A {@link Channel} that passes each call straight to a replica. It is cheaper than the production channels of `../rpc`,
 * and it loses and reorders single calls, as a proxy or a client with a connection for each call can.
 */
import type { Call } from '../../../../src/base/api.js';
import type { NodeId } from '../../../../src/base/ids.js';
import type { Channel, Reply } from '../../../../src/client/rpc/channel.js';
import { CONNECT_MS } from '../../../../src/client/rpc/connection.js';
import type { Principal } from '../../../../src/core/replica/types.js';
import type { Server } from '../ports.js';
import { between, chance } from '../random.js';
import type { Attempt } from './attempts.js';
import type { ChannelPorts } from './client-ports.js';
import { parseAtNode, failureReply, replyOf } from './codec.js';

/** The port of every simulated node. */
const PORT = 7_101;

/** A machine whose name begins with this has a client certificate with that name. */
export const CERTIFIED = 'cert-';

/** Returns the client endpoint of a node. */
export function endpointOf(node: NodeId): string {
  return `${node}:${PORT}`;
}

/** Opens a channel to one node. */
export function openDirectChannel(ports: ChannelPorts, node: NodeId): Channel {
  const connection = { connected: false };
  let closed = false;
  return {
    send(call, timeoutMs, done) {
      if (closed) throw new Error(`the channel to ${node} is closed`);
      // Code of a killed process may still be on the stack. It must have no effect.
      if (ports.process.ended) return () => true;
      return sendOne(ports, node, connection, call, timeoutMs, done);
    },
    close() {
      closed = true;
    },
  };
}

function sendOne(
  ports: ChannelPorts,
  node: NodeId,
  connection: { connected: boolean },
  original: Call,
  timeoutMs: number,
  done: (reply: Reply) => void,
): () => boolean {
  const { runtime, process, links, attempts, codecs } = ports;
  const { scheduler, random } = runtime;
  const attempt = recordAttempt(ports, node, original);
  const { call } = attempt;
  /** A call on an established connection may arrive even if the client cancels it at once. */
  const wasConnected = connection.connected;
  let reached = wasConnected;
  let open = true;
  let cancelAtNode: () => void = () => undefined;
  const stop = (): void => {
    open = false;
    cancelTimeout();
    cancelConnecting();
    unregister();
  };
  const finish = (reply: Reply): void => {
    if (!open) return;
    stop();
    attempts.replied(attempt, reply, scheduler.now);
    done(reply);
  };
  const noResponse = (why: string): void => {
    process.deliver(() => {
      finish({ type: 'noResponse', reached, why });
    });
  };
  const notifyCancel = (): void => {
    links.transmit(node, () => {
      cancelAtNode();
    });
  };
  // The kernel closes the connections of a process that is killed.
  const unregister = process.onEnd(() => {
    open = false;
    attempts.dropped(attempt, reached);
    notifyCancel();
  });
  const cancelTimeout = process.after(timeoutMs, () => {
    finish({ type: 'noResponse', reached, why: `no response within ${Math.ceil(timeoutMs)} ms` });
    notifyCancel();
  });
  const cancelConnecting = wasConnected
    ? (): void => undefined
    : process.after(CONNECT_MS, () => {
        if (!reached) noResponse(`no connection within ${CONNECT_MS} ms`);
      });

  const arrive = (): void => {
    if (!open && !wasConnected) return;
    const server = ports.servers().find((candidate) => candidate.node === node);
    if (server?.listening !== true) {
      connection.connected = false;
      links.transmit(node, () => {
        noResponse(wasConnected ? 'the connection broke' : 'connection refused');
      });
      return;
    }
    connection.connected = true;
    reached = true;
    if (links.losesMessage()) breakLater();
    else cancelAtNode = deliverToNode(server);
  };
  /** After a lost message the client usually sees the connection break. Otherwise it waits for its timeout. */
  const breakLater = (): void => {
    if (chance(random, 300)) return;
    scheduler.after(between(random, 0, 200), () => {
      noResponse('the connection broke');
    });
  };
  const respondWith = (reply: Reply): void => {
    if (links.losesMessage()) {
      breakLater();
      return;
    }
    links.transmit(node, () => {
      process.deliver(() => {
        finish(reply);
      });
    });
  };
  const deliverToNode = (server: Server): (() => void) => {
    const parsed = parseAtNode(call, codecs);
    if ('reason' in parsed) {
      respondWith(failureReply(parsed, codecs));
      return () => undefined;
    }
    let atNode = true;
    const cancel = server.call(
      principalOf(ports.name),
      timeoutMs,
      parsed,
      (header, result) => {
        if (!atNode) return;
        atNode = false;
        if (result.type === 'answer')
          attempt.respondedWith = { incarnation: header.incarnation, revision: result.revision };
        respondWith(replyOf(call, header, result, codecs));
      },
      () => {
        if (!atNode) return;
        atNode = false;
        connection.connected = false;
        links.transmit(node, () => {
          noResponse('the connection broke');
        });
      },
    );
    const end = (): void => {
      if (!atNode) return;
      atNode = false;
      cancel();
    };
    // The server also ends the call at its deadline.
    scheduler.after(timeoutMs, end);
    return end;
  };

  links.transmit(node, arrive);
  return () => {
    if (!open) return reached;
    stop();
    attempts.dropped(attempt, reached);
    notifyCancel();
    return reached;
  };
}

/** Records that a process sends `call` now. The channel must send the call of the returned attempt. */
export function recordAttempt(ports: ChannelPorts, node: NodeId, call: Call): Attempt {
  return ports.attempts.sent({
    client: ports.name,
    process: ports.processName,
    rate: ports.machine.rate,
    node,
    call: withRequestMetadata(call),
    sentAt: ports.runtime.scheduler.now,
  });
}

/**
 * Copies the request id of an Acquire into its metadata. Responses show a lease's metadata but not its request id, and
 * the checkers need to know which request a lease belongs to.
 */
function withRequestMetadata(call: Call): Call {
  if (call.type !== 'acquire') return call;
  const others = call.metadata.filter(([key]) => key !== 'request');
  return { ...call, metadata: [...others, ['request', call.requestId]] };
}

/** Returns the principal that the production server assigns to a client. */
export function principalOf(client: string): Principal {
  if (client.startsWith(CERTIFIED)) return { name: client, authenticated: true };
  return { name: `addr:${client}`, authenticated: false };
}
