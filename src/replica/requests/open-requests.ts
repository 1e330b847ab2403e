import { IntegerMap } from '../../base/collections/integer-map.js';
import type { NodeId } from '../../base/ids.js';
import type { CallId } from '../types.js';

/** The node that accepted a call from its client, and the call's id there. */
export type Origin =
  { readonly type: 'own'; readonly id: CallId } | { readonly type: 'peer'; readonly node: NodeId; readonly id: CallId };

/** The open requests of a leader, by origin. */
export class OpenRequests<Request extends { readonly origin: Origin }> {
  readonly #own = new IntegerMap<Request>();
  readonly #forwarded = new Map<NodeId, IntegerMap<Request>>();

  /** The number of requests. */
  get size(): number {
    let size = this.#own.size;
    for (const requests of this.#forwarded.values()) size += requests.size;
    return size;
  }

  /** Adds a request, or replaces the one with the same origin. */
  add(request: Request): void {
    const { origin } = request;
    if (origin.type === 'peer' && !this.#forwarded.has(origin.node)) this.#forwarded.set(origin.node, new IntegerMap());
    this.#tableOf(origin)?.set(origin.id, request);
  }

  get(origin: Origin): Request | undefined {
    return this.#tableOf(origin)?.get(origin.id);
  }

  delete(origin: Origin): void {
    this.#tableOf(origin)?.delete(origin.id);
  }

  clear(): void {
    this.#own.clear();
    this.#forwarded.clear();
  }

  /** Iterates over the requests of each node in the order of their ids. Requests may be deleted meanwhile. */
  *values(): Generator<Request, undefined> {
    yield* this.#own.values();
    for (const requests of this.#forwarded.values()) yield* requests.values();
  }

  #tableOf(origin: Origin): IntegerMap<Request> | undefined {
    return origin.type === 'own' ? this.#own : this.#forwarded.get(origin.node);
  }
}
