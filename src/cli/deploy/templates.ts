/** The texts that `deploy` writes. */
import { readFileSync } from 'node:fs';
import { stringify } from 'yaml';
import { CONFIG_DIR } from '../../server/config/sources.js';
import { addressOf, type Client, type Deployment, isLocal, membersOf, type Node } from './deployment.js';

/** A setting that is undefined is left out of the file. */
export type Settings = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * Returns the settings of `node.yaml`. They allow no bootstrap, because nothing on an empty host tells a first start from
 * a total loss. Only the steps of `create` and of a rebuild do.
 */
export function nodeSettings({ cluster, nodes, floor, freezeMs }: Deployment, node: Node): Settings {
  const members = node.joins ? [node] : nodes.filter(({ joins }) => !joins);
  const [host] = node.hosts;
  // A host's own name may resolve to a loopback address there, and a public address may be on no interface.
  const anywhere = host.includes(':') ? '::' : '0.0.0.0';
  const [open, closed] = isLocal(node) ? [host, host] : [anywhere, '127.0.0.1'];
  return {
    cluster,
    nodeId: node.name,
    members: membersOf(members),
    clientAddress: addressOf(node, 'client', open),
    peerAddress: addressOf(node, 'peer', open),
    apiAddress: addressOf(node, 'api', open),
    httpAddress: addressOf(node, 'http', closed),
    dataDir: `${CONFIG_DIR}/data`,
    accessFile: `${CONFIG_DIR}/access.yaml`,
    clientCertFile: `${CONFIG_DIR}/server.pem`,
    clientKeyFile: `${CONFIG_DIR}/server-key.pem`,
    peerCaFile: `${CONFIG_DIR}/peer-ca.pem`,
    peerCertFile: `${CONFIG_DIR}/peer.pem`,
    peerKeyFile: `${CONFIG_DIR}/peer-key.pem`,
    floor: floor?.toString(),
    holdMs: freezeMs,
    // An edit may have used this other name of holdMs.
    grantFreezeMs: undefined,
  };
}

/** Returns `node.yaml`. */
export function nodeConfig(settings: Settings): string {
  return `# \`fencepost start --help\` lists all settings. ${CONFIG_DIR} is the folder of this file.
# httpAddress serves probes and metrics without TLS. Open it only to your monitoring.
${stringify(settings, { lineWidth: 0 })}`;
}

/** Returns the files that install a node under systemd, by name. */
export function nodeFiles(): Record<string, string> {
  return {
    'fencepost.service': systemdFile('fencepost.service').replaceAll('node.json', 'node.yaml'),
    'install.sh': systemdFile('install.sh'),
  };
}

/** Returns a client's lists of endpoints, and the files that install the scheduled backups, by name. */
export function clientFiles({ cluster, nodes, backup }: Deployment, { role }: Client): Record<string, string> {
  const all = (port: 'client' | 'api'): string => nodes.map((node) => `${addressOf(node, port)}\n`).join('');
  const lists = { endpoints: all('client'), 'api-endpoints': all('api') };
  if (role !== 'backup' || backup === undefined) return lists;
  return {
    ...lists,
    'fencepost-backup.service': systemdFile('fencepost-backup.service').replace(
      /fencepost\.backup --keep \d+/,
      `${cluster}.backup --keep ${backup.keep}`,
    ),
    'fencepost-backup.timer': systemdFile('fencepost-backup.timer').replace('=1h', `=${backup.everyMs / 1_000}s`),
    'install.sh': systemdFile('install.sh'),
  };
}

function systemdFile(name: string): string {
  return readFileSync(new URL(`../../../cluster/systemd/${name}`, import.meta.url), 'utf8');
}

/**
 * Returns a client's `env`. It keeps its number of lines as the cluster grows, so a later run can update a line. A POSIX
 * shell does not tell a sourced file its path, but Linux lists it as an open file.
 */
export function clientEnvironment({ nodes }: Deployment): string {
  const all = (port: 'client' | 'api'): string => nodes.map((node) => addressOf(node, port)).join();
  return `# Load this file into a shell with: . /path/to/env
# The fencepost command and the clients of all languages read these variables.
export FENCEPOST_ENDPOINTS='${all('client')}'
export FENCEPOST_API_ENDPOINTS='${all('api')}'
unset FENCEPOST_BEARER_TOKEN FENCEPOST_BEARER_TOKEN_COMMAND FENCEPOST_CERT_FILE FENCEPOST_KEY_FILE FENCEPOST_CLIENT_DIR

# The credentials are beside this file, wherever it is.
_fencepost=\${BASH_SOURCE:-\${ZSH_VERSION:+$0}}
if [ -z "$_fencepost" ] && read -r _fencepost _ </proc/self/stat; then
  _fencepost=$(readlink /proc/"$_fencepost"/fd/* | grep '/env$' | tail -n 1)
fi
_fencepost=$(readlink -f -- "$_fencepost") || echo 'This shell cannot locate the file env. Use bash or zsh.' >&2
export FENCEPOST_CA_FILE="\${_fencepost%/*}/ca.pem"
export FENCEPOST_BEARER_TOKEN_FILE="\${_fencepost%/*}/token"
unset _fencepost
`;
}
