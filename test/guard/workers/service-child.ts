/**
 * An HTTP or gRPC service in front of a store that the service owns.
 *
 *     POST /open
 *     POST /write?value=…
 *     POST /write-unguarded?value=…
 *     POST /read
 */
import type { Outcome } from '../../../src/guard/core/types.js';
import { readChildConfig } from '../../suites/chaos/child-config.js';
import { startGrpc } from '../grpc/service.js';
import { HTTP } from '../http/frameworks.js';
import { type StoreKind, STORES } from './stores.js';

/** The service's start options. */
export interface ServiceConfig {
  /** `gRPC`, or the name of an HTTP framework. */
  readonly framework: string;
  readonly kind: StoreKind;
  /** The root of the package whose guard the service uses. */
  readonly package: string;
  readonly directory: string;
  /** The domain that every guarded request needs a lease on. */
  readonly domain: string;
}

const config = readChildConfig() as ServiceConfig;
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

const store = await STORES[config.kind](config.package, config.directory);
const start = config.framework === 'gRPC' ? startGrpc : HTTP.find(({ name }) => name === config.framework)?.start;
const service = await start?.({
  domains: ({ pathname }) => (pathname === '/open' || pathname === '/write' ? [config.domain] : []),
  async handle({ pathname, searchParams }, [lease]): Promise<Outcome<unknown>> {
    const value = searchParams.get('value') ?? '';
    if (lease !== undefined) {
      const outcome = await (pathname === '/open' ? store.open(lease) : store.write(lease, value));
      return outcome as Outcome<unknown>;
    }
    if (pathname === '/write-unguarded') await store.writeUnguarded(value);
    const text = pathname === '/read' ? await store.read() : undefined;
    return { status: 'applied', value: text, earlierIncarnation: undefined };
  },
});
process.send?.({ type: 'listening', url: service?.url });
