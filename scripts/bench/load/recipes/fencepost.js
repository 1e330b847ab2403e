/** Fencepost through `connect()`, with the default options. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** @param {string} root the directory of a built package */
export function clientUrl(root) {
  return pathToFileURL(join(root, 'dist/client/index.js')).href;
}

/**
 * @param {string} root the directory of a built package
 * @returns {Promise<typeof import('../../../../dist/client/index.js')>}
 */
export function importClient(root) {
  return import(clientUrl(root));
}

/**
 * @param {string} address
 * @param {string} root
 * @returns {Promise<import('./recipe.js').Recipe>}
 */
export async function open(address, root) {
  const { connect } = await importClient(root);
  const client = connect({ endpoints: [address] });
  // The client connects on its first call. The other recipes also connect before the measurement starts.
  await client.status();
  return {
    client,
    acquire: (name) => client.acquire(name),
    queue: (name) => client.acquire(name, { waitMs: 600_000 }),
    close: () => client.close(),
  };
}
