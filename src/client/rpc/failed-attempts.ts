import { type FencepostError, rewrapError } from '../errors.js';
import type { Endpoint } from './endpoint.js';

/** The failed attempts of one call, and the error that describes them best. */
export class FailedAttempts {
  readonly #endpointCount: number;
  /** Endpoints of an older incarnation or with unexpected responses. */
  readonly #wrong = new Set<Endpoint>();
  /** The reason for each endpoint whose latest attempt got no response. */
  readonly #noResponseReasons = new Map<Endpoint, string>();
  /** The number of consecutive attempts without a response. */
  #noResponseCount = 0;
  /** The latest error from a node, while it is still the most informative one. */
  #fromNode: FencepostError | undefined;
  #unknown = false;

  constructor(endpointCount: number) {
    this.#endpointCount = endpointCount;
  }

  /** Whether the outcome of any attempt is unknown. */
  get unknown(): boolean {
    return this.#unknown;
  }

  /** Whether every endpoint belongs to an older incarnation or responds unexpectedly. The call must then fail. */
  get allWrong(): boolean {
    return this.#wrong.size === this.#endpointCount;
  }

  /** Records an error response, and returns its error. */
  addResponse(endpoint: Endpoint, error: FencepostError): FencepostError {
    this.#unknown ||= error.outcome === 'unknown';
    this.#noResponseReasons.delete(endpoint);
    this.#noResponseCount = 0;
    this.#fromNode = error;
    if (error.code === 'OLD_CLUSTER' || error.code === 'UNEXPECTED_ANSWER') this.#wrong.add(endpoint);
    return error;
  }

  /** Records an attempt without a response. Returns an error with the reasons of all unresponsive endpoints. */
  addNoResponse(endpoint: Endpoint, error: FencepostError, shortenedByDeadline: boolean): FencepostError {
    this.#unknown ||= error.outcome === 'unknown';
    this.#noResponseReasons.set(endpoint, error.message);
    this.#noResponseCount++;
    if (!shortenedByDeadline && this.#noResponseCount >= this.#endpointCount) this.#fromNode = undefined;
    const reasons = [...this.#noResponseReasons.values()].join('; ');
    return rewrapError(error, `no node responded (${reasons})`, { outcome: error.outcome });
  }

  /**
   * Returns the error for a call that has run out of time. An error from a node is more informative than a timeout, so
   * it replaces `latest` until every endpoint has failed to respond.
   */
  mostInformative(latest: FencepostError): FencepostError {
    return this.#fromNode ?? latest;
  }

  /** Returns `error` with the outcome of the whole call. */
  withOutcome(error: FencepostError): FencepostError {
    if (!this.#unknown || error.outcome === 'unknown') return error;
    return rewrapError(error, error.message, { outcome: 'unknown', cause: error });
  }
}
