import { parseAddress } from '../base/address.js';
import type { ApiOptions } from '../server/api/server.js';
import type { ClientServer } from '../server/client-server.js';
import { NO_HTTP, type NodeConfig } from './config/types.js';

/** Adds the API port and its dashboard to `server`. Returns undefined if the configuration disables the port. */
export function serveApi(
  server: ClientServer,
  config: NodeConfig,
  dashboard: () => ApiOptions['pages'],
): ReturnType<ClientServer['serveApi']> | undefined {
  if (config.apiAddress === NO_HTTP) return undefined;
  return server.serveApi({ address: config.apiAddress, hosts: hostsOf(config), pages: dashboard() });
}

/** Returns `apiHosts`, and the names that the other settings give this node. */
function hostsOf({ apiHosts, apiAddress, clientAddress, members, nodeId }: NodeConfig): string[] {
  const own = members.filter((member) => member.nodeId === nodeId).map(({ peerAddress }) => peerAddress);
  const names = [apiAddress, clientAddress, ...own].flatMap((address) => parseAddress(address)?.host ?? []);
  return [...apiHosts, ...names.map((name) => name.toLowerCase().replace(/\.$/, ''))];
}
