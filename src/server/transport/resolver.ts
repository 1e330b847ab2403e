/**
 * Resolves the host names of peers, with at most one lookup in flight for each name.
 *
 * Node.js runs only two lookups at a time and cannot cancel them. If the name server does not respond for a dead
 * member, a lookup per dial would grow the queue without limit and delay the lookups of live members. Results are not
 * cached, so the next dial finds a member that has moved.
 */
import dns, { type LookupAddress } from 'node:dns';
import type { Address } from '../../base/address.js';
import { registerResolver } from '../../wire/grpc-internals/resolver.js';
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

async function addressesOf(peerAddress: string): Promise<Address[]> {
  const { host, port } = parsePeerAddress(peerAddress);
  return (await lookUp(host)).map(({ address }) => ({ host: address, port }));
}

registerResolver(SCHEME, addressesOf);
