/** Tells the user how clients find a local cluster whose addresses are not their defaults. */
import { DEFAULT_ENDPOINTS, ENDPOINTS_VARIABLE } from '../../base/endpoints.js';
import { NO_HTTP, type NodeConfig } from '../../config/types.js';

/** The default of the clients that use the JSON API. */
const DEFAULT_API_ENDPOINTS = '127.0.0.1:7401,127.0.0.1:7402,127.0.0.1:7403';

/** Returns a paragraph with the variables to set, or '' if the clients need none. */
export function variablesAdvice(
  nodes: readonly Pick<NodeConfig, 'clientAddress' | 'apiAddress'>[],
  platform: NodeJS.Platform,
): string {
  const endpoints = nodes.map(({ clientAddress }) => clientAddress).join(',');
  const apiEndpoints = nodes.flatMap(({ apiAddress }) => (apiAddress === NO_HTTP ? [] : [apiAddress])).join(',');
  if (endpoints === DEFAULT_ENDPOINTS.join(',') && apiEndpoints === DEFAULT_API_ENDPOINTS) return '';
  const assignment = (name: string, value: string): string =>
    platform === 'win32' ? `  $env:${name}='${value}'` : `  export ${name}=${value}`;
  const lines = [
    "This cluster's addresses differ from the clients' defaults. In each terminal that uses it, set:",
    assignment(ENDPOINTS_VARIABLE, endpoints),
    ...(apiEndpoints === '' ? [] : [assignment('FENCEPOST_API_ENDPOINTS', apiEndpoints)]),
    'Otherwise a client reaches whatever listens on the usual ports (7101–7103, 7401–7403), such as another cluster.',
  ];
  return `${lines.join('\n')}\n\n`;
}
