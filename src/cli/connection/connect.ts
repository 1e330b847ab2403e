import type { Call } from '../../base/api.js';
import { observeSettings } from '../../client/options.js';
import { createPorts } from '../../client/ports.js';
import { type BearerOptions, bearerSource } from '../../client/rpc/bearer-source.js';
import { withBearer } from '../../client/rpc/bearer.js';
import { OneCluster } from '../../client/rpc/one-cluster.js';
import type { OpenCall } from '../../client/rpc/open-call.js';
import { ReconnectingChannel } from '../../client/rpc/reconnecting-channel.js';
import type { TlsOptions } from '../../client/rpc/tls-files.js';
import { securityOf } from '../../client/rpc/tls.js';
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
  const security = withBearer(securityOf(tls), bearerSource(bearer));
  const cluster = new OneCluster();
  const notice = new SilenceNotice(endpoints, say);
  const closed = new AbortController();
  const { transport, observePorts } = createPorts(
    { endpoints, callTimeoutMs: timeoutMs },
    systemRuntime(),
    cluster.channels((endpoint) =>
      notice.watching(endpoint, new ReconnectingChannel(() => openGrpcChannel(endpoint, security))),
    ),
    cluster.watches(notice.watchingStreams(grpcWatches(security))),
    closed.signal,
  );
  return {
    endpoints,
    call: (call) => responseOf(transport.call(call, timeoutMs)),
    ask: (endpoint, call) => responseOf(transport.once(call, timeoutMs, endpoint)),
    observe: (prefix, from) => observe(observePorts, observeSettings(prefix, from === undefined ? {} : { from })),
    close: () => {
      notice.close();
      closed.abort();
      transport.close();
    },
  };
}

async function responseOf<C extends Call>(open: OpenCall<C>): Promise<CallResponse<C>> {
  const outcome = await open.result;
  if (outcome.type === 'failed') throw outcome.error;
  return { answer: outcome.answer, header: outcome.header, version: outcome.version };
}
