/** Replaces the name resolution of grpc-js, through its experimental API. */
import { experimental, status } from '@grpc/grpc-js';
import type { Address } from '../../base/address.js';

/** Makes each client of a target `scheme:host:port` get its IP addresses from one call of `resolve`. */
export function registerResolver(scheme: string, resolve: (address: string) => Promise<Address[]>): void {
  class Resolver implements experimental.Resolver {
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
      resolve(this.#address).then(
        (addresses) => {
          const endpoints = addresses.map((address) => ({ addresses: [address] }));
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

  experimental.registerResolver(scheme, Resolver);
}
