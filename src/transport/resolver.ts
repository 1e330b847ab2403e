/**
 * Looks up the names of peers, each name once at a time. Node runs two look-ups at once and cannot cancel any: where the
 * name server keeps silent about a dead member, one look-up a dial would make a queue without end, in which the names of the
 * living wait too. Nothing is kept after the answer, so that a member that has moved is found at the next dial.
 */
import dns, { type LookupAddress } from 'node:dns';
import { experimental, status } from '@grpc/grpc-js';
import { placeOf } from './address.js';

const SCHEME = 'fencepost-peer';

/** For the whole process, as Node's queue is. */
const underWay = new Map<string, Promise<LookupAddress[]>>();

/** All addresses of a host name; an IP address stands for itself. Rejects as `dns.lookup` does. */
export function lookUp(host: string): Promise<LookupAddress[]> {
  const found = underWay.get(host) ?? dns.promises.lookup(host, { all: true }).finally(() => underWay.delete(host));
  underWay.set(host, found);
  return found;
}

/** The gRPC target of a peer address, resolved by {@link lookUp}: once for each client that is built with it. */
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

  /** Only the first time: a connection that has failed is not used again. */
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
  const { host, port } = placeOf(peerAddress);
  return (await lookUp(host)).map(({ address }) => ({ addresses: [{ host: address, port }] }));
}

experimental.registerResolver(SCHEME, PeerResolver);
