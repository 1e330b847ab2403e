import { type Client, createClient } from '../../client/client.js';
import { SILENT_LOGGER } from '../../client/lease/events.js';
import { grpcLifelines } from '../../client/lifeline/grpc.js';
import { Authentication } from '../../client/rpc/authentication.js';
import { OneCluster } from '../../client/rpc/one-cluster.js';
import { openPipelineChannel } from '../../client/rpc/pipeline-channel.js';
import { systemRuntime } from '../../client/runtime.js';
import { grpcWatches } from '../../client/watch/grpc.js';
import type { ConnectionSettings } from './options.js';
import { SilenceNotice } from './silence-notice.js';

/** Creates the library's client, for commands that renew a lease. `say` gets a notice if no node responds at first. */
export function connectClient(connection: ConnectionSettings, holder: string, say: (text: string) => void): Client {
  const { endpoints, timeoutMs: callTimeoutMs, tls, bearer } = connection;
  const { security, tokens } = new Authentication(tls, bearer, (text) => {
    say(`fencepost: ${text}`);
  });
  const notice = new SilenceNotice(endpoints, say);
  return createClient({ endpoints, callTimeoutMs, tls, ...bearer, holder, logger: SILENT_LOGGER }, systemRuntime(), {
    open: (endpoint, dialing) => notice.watching(endpoint, openPipelineChannel(endpoint, security, dialing)),
    openWatch: grpcWatches(security),
    openLifeline: grpcLifelines(security),
    tokens,
    cluster: new OneCluster(),
  });
}
