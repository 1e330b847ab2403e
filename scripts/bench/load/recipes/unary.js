/** Fencepost as a client in another language calls it: one unary gRPC call per operation, from the published proto. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { credentials, loadPackageDefinition } from '@grpc/grpc-js';
import { load } from '@grpc/proto-loader';
import { TTL_MS } from './recipe.js';

/**
 * @param {string} address
 * @param {string} root
 * @returns {Promise<import('./recipe.js').Recipe>}
 */
export async function open(address, root) {
  const definition = await load('fencepost/v1/lease.proto', { includeDirs: [join(root, 'proto')], longs: String });
  const { LeaseService } = /** @type {any} */ (loadPackageDefinition(definition)).fencepost.v1;
  const stub = new LeaseService(address, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  const acquire = promisify(stub.acquire.bind(stub));
  const release = promisify(stub.release.bind(stub));
  return {
    async acquire(domain) {
      const { granted } = await acquire({ domain, requestId: randomUUID(), holder: 'bench', ttlMs: TTL_MS });
      if (granted === undefined) throw new Error(`${domain} is held`);
      return { release: () => release({ lease: { domain, token: granted.token } }) };
    },
    queue: () => Promise.reject(new Error('the unary recipe does not wait')),
    close: async () => stub.close(),
  };
}
