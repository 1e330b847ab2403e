/**
 * Resolves the host names of peers, with at most one lookup in flight for each name.
 *
 * Node.js runs only two lookups at a time and cannot cancel them. If the name server does not respond for a dead
 * member, a lookup per dial would grow the queue without limit and delay the lookups of live members. Results are not
 * cached, so the next dial finds a member that has moved.
 */
import dns, { type LookupAddress } from 'node:dns';
import { experimental, status } from '@grpc/grpc-js';
import { parsePeerAddress } from './address.js';

const SCHEME = 'fencepost-peer';

/** The lookups in flight. The map is process-wide, like the lookup queue of Node.js. */
const inFlight = new Map<string, Promise<LookupAddress[]>>();

/** Returns all addresses of a host name. An IP address resolves to itself. Rejects like `dns.lookup`. */
export function lookUp(host: string): Promise<LookupAddress[]> {
  const found = inFlight.get(host) ?? dns.promises.lookup(host, { all: true }).finally(() => inFlight.delete(host));
  inFlight.set(host, found);
  return found;
}

/** Returns the gRPC target for a peer address. Each client resolves the target once, through {@link lookUp}. */
export function targetOf(address: string): string {
  return `${SCHEME}:${address}`;
}

class PeerResolver implements experimental.Resolver {
  readonly #address: string;
  readonly #listener: experimental.ResolverListener;
  #state: 'new' | 'asked' | 'destroyed' = 'new';

  constructor(target: experimental.GrpcUri, listener: experimental.ResolverListener) {
    this.#address = target.path;
    this.#listener = listener;
  }

  static getDefaultAuthority(target: experimental.GrpcUri): string {
    return target.path;
  }

  /** Resolves only on the first call, because a failed connection is replaced and never reused. */
  updateResolution(): void {
    if (this.#state === 'asked') return;
    this.#state = 'asked';
    const tell = (endpoints: experimental.StatusOr<experimental.Endpoint[]>): void => {
      if (this.#state === 'asked') this.#listener(endpoints, {}, null, '');
    };
    endpointsOf(this.#address).then(
      (endpoints) => {
        tell(experimental.statusOrFromValue(endpoints));
      },
      (error: unknown) => {
        const details = `the name in ${this.#address} cannot be resolved: ${(error as Error).message}`;
        tell(experimental.statusOrFromError({ code: status.UNAVAILABLE, details }));
      },
    );
  }

  destroy(): void {
    this.#state = 'destroyed';
  }
}

async function endpointsOf(peerAddress: string): Promise<experimental.Endpoint[]> {
  const { host, port } = parsePeerAddress(peerAddress);
  return (await lookUp(host)).map(({ address }) => ({ addresses: [{ host: address, port }] }));
}

experimental.registerResolver(SCHEME, PeerResolver);
