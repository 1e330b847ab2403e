/** The conditions under which clients and servers reach each other. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createAuthority, issue } from '../../dist/cli/cert/authority.js';
import { delayed, ROUND_TRIP_MS } from './network.js';
import { makeDirectory } from './processes.js';

/** @typedef {{ caFile: string, certFile: string, keyFile: string }} Tls PEM files; `keyFile` also has the certificate */

/**
 * @typedef {object} Setting
 * @property {(address: string) => Promise<string>} route returns the address that others dial for a listen address
 * @property {Tls} [tls] serves every party of mutual TLS
 * @property {number | undefined} [serverCore] the only core that the servers may use
 */

/** @type {Setting} */
export const LOCAL = { route: async (address) => address };

/** Each `suffix` ends the names of that setting's tables. A setting lasts until the end of its workload. */
export const SETTINGS = {
  local: { title: 'Loopback, no TLS', suffix: '', open: async () => LOCAL },
  network: { title: `Mutual TLS, ${ROUND_TRIP_MS} ms round trip`, suffix: ', network', open: openNetwork },
};

/** @param {string} address */
export function portOf(address) {
  return Number(address.split(':')[1]);
}

/** @returns {Promise<Setting>} */
async function openNetwork() {
  return { ...(await openTls()), route: async (address) => `127.0.0.1:${await delayed(portOf(address))}` };
}

/**
 * Mutual TLS without a delay.
 * @returns {Promise<Setting>}
 */
export async function openTls() {
  const home = makeDirectory();
  const authority = await createAuthority('bench');
  const nodes = [1, 2, 3].map((n) => /** @type {const} */ ({ type: 'url', value: `fencepost://node/n${n}` }));
  const { cert, key } = await issue(authority, {
    commonName: 'bench',
    altNames: [{ type: 'ip', value: '127.0.0.1' }, ...nodes],
    usages: ['serverAuth', 'clientAuth'],
  });
  const tls = { caFile: join(home, 'ca.pem'), certFile: join(home, 'cert.pem'), keyFile: join(home, 'key.pem') };
  writeFileSync(tls.caFile, authority.cert);
  writeFileSync(tls.certFile, cert);
  writeFileSync(tls.keyFile, key + cert, { mode: 0o600 });
  return { ...LOCAL, tls };
}
