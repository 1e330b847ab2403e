/**
 * Keeps a client with one cluster, even if its endpoints belong to several. Two clusters would grant the same domain
 * twice, and each would take the other's revisions for a rollback. The name identifies a cluster, because a restore
 * keeps it.
 */
import type { Call, Header } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { MAX_ATTEMPT_MS, SURVEY_MS } from '../../base/protocol-times.js';
import { throwIfRejected } from '../errors.js';
import { real } from '../real-time.js';
import type { OpenStream } from '../watch/channel.js';
import type { Reply, Send } from './channel.js';

/** The changes that name no token, and so would take effect in any cluster. */
const CHANGES: readonly Call['type'][] = [
  'acquire',
  'transferLeadership',
  'changeMembers',
  'changeLimits',
  'changeSemaphore',
  'changeSchedule',
];

/** The cluster names behind the endpoints of one client. The first response decides its cluster. */
export class OneCluster {
  readonly #endpoints = new Map<string, Send>();
  /** The name in each endpoint's last response. */
  readonly #names = new Map<string, string>();
  #own: { readonly name: string; readonly endpoint: string } | undefined;
  #survey: Promise<Reply | undefined> | undefined;
  #agreed = false;

  /** Registers an endpoint. `send` carries its probes. */
  add(endpoint: string, send: Send): void {
    this.#endpoints.set(endpoint, send);
  }

  /** Whether `call` may be sent at once. A change first needs {@link identify}, until the endpoint's cluster is known. */
  allows(endpoint: string, call: Call): boolean {
    const isKnown = this.#endpoints.size === 1 || (this.#agreed && this.#isOwn(endpoint));
    return isKnown || !CHANGES.includes(call.type);
  }

  /** Finds the endpoint's cluster. `end` gets a reply if `change` must not be sent. The returned function cancels. */
  identify(endpoint: string, change: Call, timeoutMs: number, end: (obstacle?: Reply) => void): () => void {
    const endsAtMs = real.performance.now() + timeoutMs;
    const probe = probeFor(change);
    let cancelled = false;
    let cancelProbe: (() => boolean) | undefined;
    const probed = (reply: Reply): void => {
      if (reply.type === 'answer') end();
      else end(reply.type === 'noResponse' ? { ...reply, reached: false } : reply);
    };
    this.#survey ??= this.#compareAll(probe, Math.min(SURVEY_MS, timeoutMs / 2));
    const surveyed = this.#survey.then((conflict) => {
      if (cancelled) return;
      const leftMs = Math.max(1, endsAtMs - real.performance.now());
      // The attempt of an operator's change may last for its whole call. A silent node must leave time for another.
      const probeMs = change.type === 'acquire' ? leftMs : Math.min(Math.ceil(leftMs / 2), MAX_ATTEMPT_MS);
      if (conflict !== undefined) end(conflict);
      else if (this.#isOwn(endpoint)) end();
      else cancelProbe = this.#probe(endpoint, probe, probeMs, probed);
    });
    throwIfRejected(surveyed);
    return () => {
      cancelled = true;
      cancelProbe?.();
    };
  }

  /** Ends a watch or a lifeline at a node of another cluster. */
  streams<C, M extends { readonly header: Header }>(open: OpenStream<C, M>): OpenStream<C, M> {
    return (endpoint, call, listener, closed) => {
      const message: typeof listener.message = (received) => {
        const foreign = this.learn(endpoint, received.header.cluster);
        if (foreign === undefined) listener.message(received);
        else {
          watch.close();
          listener.end(foreign);
        }
      };
      const draining = (): void => listener.draining?.();
      const watch = open(endpoint, call, { message, draining, end: listener.end.bind(listener) }, closed);
      return watch;
    };
  }

  /** Records the name in a response. If it is another cluster's, returns the reply that replaces the response. */
  learn(endpoint: string, name = ''): Extract<Reply, { type: 'unexpected' }> | undefined {
    if (name === '') return undefined;
    this.#names.set(endpoint, name);
    const own = (this.#own ??= { name, endpoint });
    if (name === own.name) return undefined;
    const both = `${own.name} (${own.endpoint}) and ${name} (${endpoint})`;
    return { type: 'unexpected', why: `the endpoints lead to two clusters, ${both}; list the nodes of only one` };
  }

  #probe(endpoint: string, probe: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    const send = this.#endpoints.get(endpoint);
    assert(send !== undefined, 'every endpoint has registered');
    return send(probe, timeoutMs, (reply) => {
      const foreign = reply.type === 'answer' ? this.learn(endpoint, reply.header?.cluster) : undefined;
      done(foreign ?? reply);
    });
  }

  /** A client that picked one of two clusters would not exclude a client that picked the other, so it picks neither. */
  async #compareAll(probe: Call, timeoutMs: number): Promise<Reply | undefined> {
    const unknown = [...this.#endpoints.keys()].filter((endpoint) => !this.#isOwn(endpoint));
    const probes = unknown.map(
      (endpoint) => new Promise((resolve) => this.#probe(endpoint, probe, timeoutMs, resolve)),
    );
    await Promise.all(probes);
    const verdicts = [...this.#names].map(([endpoint, name]) => this.learn(endpoint, name));
    const conflict = verdicts.find((verdict) => verdict !== undefined);
    if (conflict === undefined) this.#agreed = true;
    else this.#survey = undefined;
    return conflict;
  }

  #isOwn(endpoint: string): boolean {
    return this.#own !== undefined && this.#names.get(endpoint) === this.#own.name;
  }
}

/** Returns a read that the caller of `change` may make. */
function probeFor(change: Call): Call {
  return change.type === 'acquire' ? { type: 'get', domain: change.domain, freshness: 'local' } : { type: 'getStatus' };
}
