/** Lets a connection start at another IP address of its name, through the experimental API of grpc-js. */
import type { ChannelOptions, experimental } from '@grpc/grpc-js';
import loadGrpc from './load-grpc.cjs';

/** grpc-js would take a host of this name for the scheme, so it is no valid host name. */
const SCHEME = 'fencepost+turn';

let isRegistered = false;

/** Returns the target for `host:port` that skips one address for each turn. Turn 0 keeps the system's order. */
export function targetInTurn(endpoint: string, turn: number): string {
  if (turn === 0) return endpoint;
  if (!isRegistered) loadGrpc().experimental.registerResolver(SCHEME, RotatingResolver);
  isRegistered = true;
  return `${SCHEME}://${turn}/${endpoint}`;
}

class RotatingResolver implements experimental.Resolver {
  readonly #dns: experimental.Resolver;

  constructor(target: experimental.GrpcUri, listener: experimental.ResolverListener, options: ChannelOptions) {
    const turn = Number(target.authority);
    const rotating: experimental.ResolverListener = (found, ...rest) =>
      listener(found.ok ? { ok: true, value: rotated(found.value, turn) } : found, ...rest);
    this.#dns = loadGrpc().experimental.createResolver({ scheme: 'dns', path: target.path }, rotating, options);
  }

  static getDefaultAuthority(target: experimental.GrpcUri): string {
    return target.path;
  }

  updateResolution(): void {
    this.#dns.updateResolution();
  }

  destroy(): void {
    this.#dns.destroy();
  }
}

/** Sorts first, because a name server may change the order with each response. */
function rotated(addresses: readonly experimental.Endpoint[], turn: number): experimental.Endpoint[] {
  const { endpointToString } = loadGrpc().experimental;
  const sorted = addresses.toSorted((a, b) => endpointToString(a).localeCompare(endpointToString(b)));
  const first = turn % sorted.length;
  return [...sorted.slice(first), ...sorted.slice(0, first)];
}
