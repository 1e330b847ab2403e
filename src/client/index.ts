/**
 * The Fencepost client. Start with {@link connect}.
 *
 * @packageDocumentation
 */
import { type Client, createClient } from './client.js';
import { resolveOptions } from './environment.js';
import { warn } from './lease/events.js';
import { grpcLifelines } from './lifeline/grpc.js';
import type { ConnectOptions } from './options.js';
import { requireRealTimers } from './real-time.js';
import { Authentication } from './rpc/authentication.js';
import { realTimeStreams } from './rpc/fake-timers.js';
import { OneCluster } from './rpc/one-cluster.js';
import { openPipelineChannel } from './rpc/pipeline-channel.js';
import { openGrpcChannel } from './rpc/unary-channel.js';
import { systemRuntime } from './runtime.js';
import { grpcWatches } from './watch/grpc.js';

/**
 * Creates a client for the cluster at `options.endpoints`, or else for the one that the environment names. The client
 * connects on its first call, so this function returns at once and succeeds even if no node is running. Throws
 * {@link InvalidOptionsError} if an option or a variable is invalid.
 */
export function connect(options: ConnectOptions = {}): Client {
  requireRealTimers();
  const resolved = resolveOptions(options, process.env);
  const { transport, tls, logger } = resolved;
  const runtime = systemRuntime();
  const { security, tokens } = new Authentication(tls, resolved, (text) => {
    warn(logger, runtime, text);
  });
  const open = transport === 'unary' ? openGrpcChannel : openPipelineChannel;
  return createClient(resolved, runtime, {
    open: (endpoint, dialing) => open(endpoint, security, dialing),
    openWatch: realTimeStreams(grpcWatches(security)),
    openLifeline: realTimeStreams(grpcLifelines(security)),
    tokens,
    cluster: new OneCluster(),
    isLibrary: true,
  });
}

export type { EndReason, Freshness, NotGrantedReason, RoleView } from '../base/api.js';
export { ERRORS } from '../base/errors.js';
export type { Outcome, Reason } from '../base/errors.js';
export type { Client } from './client.js';
export { encodeDomain } from './encode-domain.js';
export type { GroupOptions, ShardWork } from './group/options.js';
export { shardOf } from './group/shard-of.js';
export type { LeaseEvent, Logger } from './lease/events.js';
export type { AcquireAllOptions, WithLeaseOptions, WithLeasesOptions } from './lease/several.js';
export type { ElectOptions } from './lease/elect.js';
export type { Job, Run, ScheduleOptions } from './lease/schedule.js';
export { CLIENT_ERRORS } from './error-codes.js';
export type { ErrorCode } from './error-codes.js';
export {
  AbortedError,
  ClosedError,
  ClusterError,
  CompactedError,
  FencepostError,
  InvalidOptionsError,
  LeaseLostError,
  NotGrantedError,
  OldClusterError,
  UnexpectedAnswerError,
  UnreachableError,
} from './errors.js';
export type { ErrorDetails } from './errors.js';
export type { Lease, LeaseListener, ListenerEvent } from './lease/types.js';
export type { MembersChange, MembersProgress } from './members.js';
export type { MemberInfo, NodeInfo, NodeStatus } from './node-status.js';
export type { Observation } from './watch/observe.js';
export type { AcquireOptions, ConnectOptions, ObserveOptions } from './options.js';
export type { SlotOptions, Slots } from './lease/slots.js';
export type { BearerOptions, BearerTokenCallback } from './rpc/bearer-source.js';
export type { TlsOptions } from './rpc/tls-files.js';
export type { DomainChange, DomainInfo, DomainSummary, EndInfo, LeaseInfo, TokenState, WaiterInfo } from './views.js';
