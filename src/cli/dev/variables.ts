/** Tells the user how clients find a local cluster whose addresses are not their defaults. */
import { DEFAULT_ENDPOINTS, ENDPOINTS_VARIABLE } from '../../base/endpoints.js';
import type { NodeConfig } from '../../server/config/types.js';

/** Returns a paragraph with the variable to set, or '' if the clients need none. */
export function variablesAdvice(
  nodes: readonly Pick<NodeConfig, 'clientAddress'>[],
  platform: NodeJS.Platform,
): string {
  const endpoints = nodes.map(({ clientAddress }) => clientAddress).join(',');
  if (endpoints === DEFAULT_ENDPOINTS.join(',')) return '';
  const assignment =
    platform === 'win32'
      ? `  $env:${ENDPOINTS_VARIABLE}='${endpoints}'`
      : `  export ${ENDPOINTS_VARIABLE}=${endpoints}`;
  const lines = [
    "This cluster's addresses differ from the clients' defaults. In each terminal that uses it, set:",
    assignment,
    'Otherwise a client reaches whatever listens on the usual ports (7101–7103), such as another cluster.',
  ];
  return `${lines.join('\n')}\n\n`;
}
