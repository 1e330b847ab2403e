/** The read that precedes a client's first acquire. */
import type { GetCall } from '../../base/api.js';
import type { Domain } from '../../base/ids.js';
import { ZERO_REVISION } from '../../base/revision.js';
import type { FencepostError } from '../errors.js';
import type { CallOutcome, OpenCall } from '../rpc/open-call.js';
import type { Transport } from '../rpc/retry.js';

/** One caller's view of the shared read. */
export interface HeaderRead extends OpenCall<GetCall> {
  /** Whether another caller started the read. It may then time out before this caller's own timeout. */
  readonly joined: boolean;
}

/**
 * Reads a response header before the client's first acquire, so that every request id is sent with a `seenRevision`.
 * The cluster needs that revision to reject a delayed copy of a request that it has forgotten. Without it, the copy
 * could be granted a second time. Concurrent acquires share one read.
 */
export class FirstHeader {
  readonly #transport: Transport;
  #reading: Promise<CallOutcome<GetCall>> | undefined;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Starts a read, or joins the one in flight. `cancel` affects only this caller. */
  read(domain: Domain, timeoutMs: number): HeaderRead {
    const joined = this.#reading !== undefined;
    this.#reading ??= this.#transport
      .call({ type: 'get', domain, freshness: 'local' }, timeoutMs)
      .result.finally(() => (this.#reading = undefined));
    const cancelled = Promise.withResolvers<CallOutcome<GetCall>>();
    const cancel = (error: FencepostError): void => {
      cancelled.resolve({ type: 'failed', error, revision: ZERO_REVISION });
    };
    return { joined, result: Promise.race([this.#reading, cancelled.promise]), cancel };
  }
}
