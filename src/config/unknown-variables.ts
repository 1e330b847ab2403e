/** Finds `FENCEPOST_*` variables that a node ignores. A misspelt one can silently leave TLS or authentication off. */
import { distance } from 'fastest-levenshtein';
import { environmentName, SPELLINGS } from './fields.js';
import type { NodeConfig } from './types.js';

const PREFIX = 'FENCEPOST_';
const SETTINGS = [...SPELLINGS.keys()].map(environmentName);

/** Kubernetes generates these variables for every service whose name starts with "fencepost". */
const KUBERNETES_NAME = /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_(ADDR|PORT|PROTO))?$/;
const KUBERNETES_PORT = /^(tcp|udp|sctp):\/\//;

/** Variables of the CLI's client commands. Each is harmless if the node's corresponding setting has a value. */
const CLIENT_VARIABLES: Readonly<Record<string, keyof NodeConfig>> = {
  FENCEPOST_CLIENT_DIR: 'clientAddress',
  FENCEPOST_ENDPOINTS: 'clientAddress',
  FENCEPOST_API_ENDPOINTS: 'apiAddress',
  FENCEPOST_CA_FILE: 'clientCaFile',
  FENCEPOST_CERT_FILE: 'clientCertFile',
  FENCEPOST_KEY_FILE: 'clientKeyFile',
  FENCEPOST_BEARER_TOKEN: 'accessFile',
  FENCEPOST_BEARER_TOKEN_COMMAND: 'accessFile',
  FENCEPOST_BEARER_TOKEN_FILE: 'accessFile',
};

/** Returns a warning for each ignored variable. It suggests the nearest setting and omits the possibly secret value. */
export function unknownVariables(
  environment: Readonly<Record<string, string | undefined>>,
  config: NodeConfig,
): string[] {
  return Object.entries(environment).flatMap(([name, value = '']) => {
    if (!name.startsWith(PREFIX) || SETTINGS.includes(name)) return [];
    if (KUBERNETES_NAME.test(name) || (name.endsWith('_PORT') && KUBERNETES_PORT.test(value))) return [];
    const counterpart = CLIENT_VARIABLES[name];
    if (counterpart !== undefined && config[counterpart] !== '') return [];
    const meant = counterpart === undefined ? nearest(name) : environmentName(counterpart);
    return [`${name} is not a setting of a node and is ignored; did you mean ${meant}?`];
  });
}

function nearest(name: string): string {
  return SETTINGS.reduce((best, each) => (distance(name, each) < distance(name, best) ? each : best));
}
