import type { Call, Header, GetStatusAnswer } from '../../base/api.js';
import type { ResponseTo } from '../../client/rpc/open-call.js';
import type { Observation } from '../../client/watch/observe.js';

/** A response and its header. */
export interface CallResponse<C extends Call> {
  readonly answer: ResponseTo<C>;
  readonly header: Header | undefined;
  /** The node's software version. Only a status response has one. */
  readonly version?: string;
}

/** The connection that commands use to call a cluster. Every call rejects with a `FencepostError` on failure. */
export interface Cluster {
  readonly endpoints: readonly string[];
  /** Calls any node, and fails over to the others until the timeout. A waiter passes its `queued` response. */
  call<C extends Call>(call: C, queued?: { readonly slackMs?: number }): Promise<CallResponse<C>>;
  /** Calls only the node at `endpoint`, without retries. */
  ask<C extends Call>(endpoint: string, call: C): Promise<CallResponse<C>>;
  /** Streams the changes under `prefix` from revision `from`, or from now if `from` is undefined. */
  observe(prefix: string, from: bigint | undefined): AsyncIterable<Observation>;
  close(): void;
}

/** Asks for the responding node's status. The caller need not await the result. */
export function requestStatus(cluster: Cluster): Promise<GetStatusAnswer> {
  const status = cluster.call({ type: 'getStatus' }).then(({ answer }) => answer);
  status.catch(() => undefined);
  return status;
}
