/** Finds `FENCEPOST_*` variables that nothing reads. A misspelt one would silently leave a protection off. */
import { distance } from 'fastest-levenshtein';
import { environmentName, SPELLINGS } from './fields.js';
import type { Valid } from './relations.js';
import { KNOWN_KEYS } from './sources.js';

const PREFIX = 'FENCEPOST_';
const SETTINGS = [...SPELLINGS.keys()].map(environmentName);

/** Kubernetes generates these variables for every service whose name starts with "fencepost". */
const KUBERNETES_NAME = /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_(ADDR|PORT|PROTO))?$/;
const KUBERNETES_PORT = /^(tcp|udp|sctp):\/\//;

/** The variables of the programs that may share a shell or a container with a node, without the prefix. */
const OF_OTHER_PROGRAMS = {
  clients: ['CLIENT_DIR', 'ENDPOINTS', 'API_ENDPOINTS', 'CA_FILE', 'CERT_FILE', 'KEY_FILE'],
  bearerTokens: ['BEARER_TOKEN', 'BEARER_TOKEN_COMMAND', 'BEARER_TOKEN_FILE'],
  outbox: ['WEBHOOK_URL', 'WEBHOOK_SECRET', 'WEBHOOK_AUTHORIZATION', 'WEBHOOK_PROXY'],
  spring: ['HOLDER', 'SSL_BUNDLE', 'CALL_TIMEOUT'],
  shedLock: ['PREFIX', 'TTL', 'COOL_DOWN', 'CRASH_GRACE', 'PROGRESS_TIMEOUT'].map((name) => `SHEDLOCK_${name}`),
  testing: ['TEST_COMMAND'],
  containers: ['IMAGE', 'IN_IMAGE'],
};

const KNOWN = new Set([
  ...KNOWN_KEYS.map(environmentName),
  ...Object.values(OF_OTHER_PROGRAMS).flatMap((names) => names.map((name) => PREFIX + name)),
]);

/** Returns a problem for each unknown variable. It suggests the nearest setting and omits the possibly secret value. */
export function unknownVariables(environment: Readonly<Record<string, string | undefined>>): string[] {
  return Object.entries(environment).flatMap(([name, value]) => {
    if (value === undefined || !name.startsWith(PREFIX) || KNOWN.has(name)) return [];
    if (KUBERNETES_NAME.test(name) || (name.endsWith('_PORT') && KUBERNETES_PORT.test(value))) return [];
    return [`${name} is not a setting; did you mean ${nearest(name)}? Otherwise unset the variable`];
  });
}

/**
 * Returns a problem if the clients' variable may be a slip for the node's, and nothing else would keep a stranger out.
 * With an access file, a caller without a certificate needs a bearer token.
 */
export function mistakenCaVariable(environment: Readonly<Record<string, string | undefined>>, valid: Valid): string[] {
  const admitsEveryone = valid.clientCaFile === '' && valid.accessFile === '';
  const hasTls = valid.clientCertFile !== undefined && valid.clientCertFile !== '';
  if (environment['FENCEPOST_CA_FILE'] === undefined || !hasTls || !admitsEveryone) return [];
  return [
    'FENCEPOST_CA_FILE applies only to clients, so this node would admit callers without a certificate; did you mean FENCEPOST_CLIENT_CA_FILE? Otherwise unset the variable for the node',
  ];
}

function nearest(name: string): string {
  return SETTINGS.reduce((best, each) => (distance(name, each) < distance(name, best) ? each : best));
}
