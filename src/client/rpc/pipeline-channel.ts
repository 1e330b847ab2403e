/**
 * A {@link Channel} that multiplexes calls over Pipeline streams. The calls of one event loop turn are sent as one
 * message. Calls that Pipeline does not support are sent as unary calls on the same connection. If the node does not
 * implement Pipeline, all calls are unary.
 */
import type { StatusObject } from '@grpc/grpc-js';
import type { Call } from '../../base/api.js';
import type { Phase } from '../../wire/grpc-internals/connect-phase.js';
import loadGrpc from '../../wire/grpc-internals/load-grpc.cjs';
import { PIPELINE_CALLS, type PipelineCall } from '../../wire/public/pipeline.js';
import { ReleaseOrder } from '../lease/release-order.js';
import type { Channel, Dialing, Reply } from './channel.js';
import { type Connection, GrpcConnection } from './connection.js';
import { type OpenOperation, PipelineStream } from './pipeline-stream.js';
import { replyFor } from './status.js';
import { PLAIN } from './tls.js';
import { sendUnary } from './unary-channel.js';

/** How long to use unary calls before trying Pipeline again, in milliseconds. The node may have been upgraded. */
const UNARY_MS = 60_000;

/** Opens the channel to `endpoint`, `host:port`. Connects with the first call. */
export function openPipelineChannel(endpoint: string, security = PLAIN, dialing?: Dialing): Channel {
  return new PipelineChannel(new GrpcConnection(endpoint, security, {}, dialing));
}

/** The channel over one connection, which it owns. */
export class PipelineChannel implements Channel {
  readonly #connection: Connection;
  /**
   * A node runs the operations of one stream in order for each domain, and limits their concurrency. Renewals and
   * releases have their own stream, so that a holder never queues behind the acquires of its own process.
   */
  readonly #streams = new Map<'holders' | 'contenders', PipelineStream>();
  readonly #order: ReleaseOrder;
  #unaryUntil = -Infinity;

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#order = new ReleaseOrder(connection.loop, (call, timeoutMs, done) => this.#sendNow(call, timeoutMs, done));
  }

  send(call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    return this.#order.send(call, timeoutMs, done);
  }

  connectingPhase(): Phase | undefined {
    return this.#connection.connectingPhase();
  }

  close(): void {
    const why = 'the connection was closed';
    // Fail these first, because the end of a release would start the calls that wait for it.
    this.#order.failDeferred(why);
    // Closing a grpc-js client does not end its streams.
    for (const stream of this.#streams.values()) stream.abort({ type: 'noResponse', reached: true, why });
    this.#connection.close();
  }

  #sendNow(call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    if (!isPipelined(call) || this.#connection.loop.nowMs() < this.#unaryUntil) {
      return sendUnary(this.#connection, call, timeoutMs, done);
    }
    const kind = call.type === 'renew' || call.type === 'release' ? 'holders' : 'contenders';
    let stream = this.#streams.get(kind);
    if (stream?.usable !== true) {
      stream = this.#openStream();
      this.#streams.set(kind, stream);
    }
    return stream.send(call, timeoutMs, done);
  }

  #openStream(): PipelineStream {
    const link = this.#connection.link();
    const mayHaveSent = link.mayHaveSent();
    const stream = new PipelineStream(link.pipeline(), this.#connection.loop, {
      ended: (end, open) => {
        stopWatchdog();
        unsubscribe();
        if (end.code === loadGrpc().status.UNIMPLEMENTED && end.metadata.get('fencepost-reason').length === 0)
          this.#fallBackToUnary(open);
        else this.#fail(end, open, mayHaveSent());
      },
      hasConnected: mayHaveSent,
      connectingPhase: () => this.connectingPhase(),
      abandoned: () => {
        if (this.#connection.dropUnlessReady(link))
          stream.abort({ type: 'noResponse', reached: false, why: 'no connection' });
      },
    });
    const unsubscribe = link.onReady(() => {
      stream.connected();
    });
    const stopWatchdog = this.#connection.startWatchdog(link, (why) => {
      stream.abort({ type: 'noResponse', reached: mayHaveSent(), why });
    });
    return stream;
  }

  /** Resends the open operations as unary calls. The node does not implement Pipeline, so none of them took effect. */
  #fallBackToUnary(open: readonly OpenOperation[]): void {
    this.#unaryUntil = this.#connection.loop.nowMs() + UNARY_MS;
    for (const operation of open) {
      operation.resend(this.#connection.loop.nowMs(), (call, timeoutMs, done) =>
        sendUnary(this.#connection, call, timeoutMs, done),
      );
    }
  }

  #fail(end: StatusObject, open: readonly OpenOperation[], connected: boolean): void {
    for (const { done, sent } of open) {
      const reply = replyFor(end, connected, 0);
      // An operation that was never written to the stream cannot have taken effect.
      done(reply.type === 'noResponse' && !sent ? { ...reply, reached: false } : reply);
    }
  }
}

function isPipelined(call: Call): call is PipelineCall {
  return (PIPELINE_CALLS as readonly string[]).includes(call.type);
}
