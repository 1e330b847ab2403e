/**
 * A small HTTP server in front of a store that only one process can open.
 *
 *     POST /open               {lease}
 *     POST /write              {lease, value}
 *     POST /write-unguarded    {value}
 *     GET  /
 */
import { createServer } from 'node:http';
import type { FencedLease } from '../../../src/guard/core/types.js';
import { readChildConfig } from '../../suites/chaos/child-config.js';
import { type StoreKind, STORES } from './stores.js';

/** The server's start options. */
export interface ServerConfig {
  readonly kind: StoreKind;
  /** The root of the package whose guard the server uses. */
  readonly package: string;
  readonly directory: string;
  readonly port: number;
}

const config = readChildConfig() as ServerConfig;
const store = await STORES[config.kind](config.package, config.directory);

interface Body {
  readonly lease: Record<'domain' | 'token' | 'cluster' | 'incarnation', string>;
  readonly value: string;
}

async function handle(path: string, { lease: text, value }: Body): Promise<{ readonly status: string }> {
  const lease: FencedLease = { ...text, token: BigInt(text.token) };
  switch (path) {
    case '/open':
      return store.open(lease);
    case '/write':
      return store.write(lease, value);
    case '/write-unguarded':
      await store.writeUnguarded(value);
      return { status: 'applied' };
    default:
      throw new Error(`no such path: ${path}`);
  }
}

const server = createServer((request, response) => {
  const serve = async (): Promise<void> => {
    if (request.method === 'GET') {
      response.end(await store.read());
      return;
    }
    let text = '';
    for await (const chunk of request) text += String(chunk);
    const { status } = await handle(request.url ?? '', JSON.parse(text) as Body);
    response.end(JSON.stringify({ status }));
  };
  serve().catch((error: unknown) => {
    response.writeHead(500).end(String(error));
  });
});
server.listen(config.port, '127.0.0.1', () => process.send?.('ready'));
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());
