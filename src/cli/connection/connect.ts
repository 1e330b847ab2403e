import type { Call } from '../../base/api.js';
import { POLL_TIMEOUT_MS } from '../../base/protocol-times.js';
import { UnreachableError } from '../../client/errors.js';
import { observeSettings } from '../../client/options.js';
import { createPorts } from '../../client/ports.js';
import type { BearerOptions } from '../../client/rpc/bearer-source.js';
import { Authentication } from '../../client/rpc/authentication.js';
import { CONNECT_MS } from '../../client/rpc/connection.js';
import { OneCluster } from '../../client/rpc/one-cluster.js';
import type { OpenCall } from '../../client/rpc/open-call.js';
import type { Transport } from '../../client/rpc/retry.js';
import type { TlsOptions } from '../../client/rpc/tls-files.js';
import { openGrpcChannel } from '../../client/rpc/unary-channel.js';
import { systemRuntime } from '../../client/runtime.js';
import { grpcWatches } from '../../client/watch/grpc.js';
import { observe } from '../../client/watch/observe.js';
import type { CallResponse, Cluster } from './cluster.js';
import { SilenceNotice } from './silence-notice.js';

/**
 * Creates a gRPC connection to a cluster. It connects lazily, so this function succeeds even if no node is up. `say`
 * gets a notice if no node responds at first.
 */
export function connect(
  endpoints: readonly string[],
  timeoutMs: number,
  tls?: TlsOptions,
  bearer: BearerOptions = {},
  say: (text: string) => void = () => undefined,
): Cluster {
  const { security, tokens } = new Authentication(tls, bearer, (text) => {
    say(`fencepost: ${text}`);
  });
  const notice = new SilenceNotice(endpoints, say);
  const closed = new AbortController();
  const { transport, observePorts } = createPorts(
    { endpoints, callTimeoutMs: timeoutMs },
    systemRuntime(),
    {
      open: (endpoint, dialing) => notice.watching(endpoint, openGrpcChannel(endpoint, security, dialing)),
      openWatch: notice.watchingStreams(grpcWatches(security)),
      tokens,
      cluster: new OneCluster(),
    },
    closed.signal,
  );
  return {
    endpoints,
    call: (call, queued) =>
      responseOf(transport.call(call, timeoutMs, queued && { pollMs: POLL_TIMEOUT_MS, slackMs: queued.slackMs ?? 0 })),
    ask: (endpoint, call) => ask(transport, endpoint, call, timeoutMs),
    observe: (prefix, from) => observe(observePorts, observeSettings(prefix, from === undefined ? {} : { from })),
    close: () => {
      notice.close();
      closed.abort();
      transport.close();
    },
  };
}

/** An attempt waits only a second for its connection, which then continues in the background for the next attempt. */
async function ask<C extends Call>(
  transport: Transport,
  endpoint: string,
  call: C,
  timeoutMs: number,
): Promise<CallResponse<C>> {
  const endsAt = performance.now() + timeoutMs;
  for (let leftMs = timeoutMs; ;) {
    const startedAt = performance.now();
    try {
      return await responseOf(transport.once(call, leftMs, endpoint));
    } catch (error) {
      leftMs = Math.floor(endsAt - performance.now());
      const wasNotSent = error instanceof UnreachableError && error.outcome === 'not-done';
      // A refused connection fails at once, and is final.
      if (!wasNotSent || leftMs < CONNECT_MS / 2 || performance.now() - startedAt < CONNECT_MS / 2) throw error;
    }
  }
}

async function responseOf<C extends Call>(open: OpenCall<C>): Promise<CallResponse<C>> {
  const outcome = await open.result;
  if (outcome.type === 'failed') throw outcome.error;
  return { answer: outcome.answer, header: outcome.header, version: outcome.version };
}
