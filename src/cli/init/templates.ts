/** The texts that `init` writes. Each keeps its number of lines as the cluster grows, so a later run can update a line. */
import { readFileSync } from 'node:fs';
import { stringify } from 'yaml';
import { CONFIG_DIR } from '../../node/config/sources.js';
import { addressOf, type Deployment, isLocal, type Node } from './deployment.js';

/** Returns `node.yaml`. */
export function nodeConfig({ cluster, nodes }: Deployment, node: Node): string {
  const members = node.joins ? [node] : nodes.filter(({ joins }) => !joins);
  const [host] = node.hosts;
  // A host's own name may resolve to a loopback address there, and a public address may be on no interface.
  const anywhere = host.includes(':') ? '::' : '0.0.0.0';
  const [open, closed] = isLocal(node) ? [host, host] : [anywhere, '127.0.0.1'];
  const settings = {
    cluster,
    nodeId: node.name,
    members: members.map((each) => `${each.name}=${addressOf(each, 'peer')}`).join(),
    form: !node.joins,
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
  };
  return `# \`fencepost start --help\` lists all settings. ${CONFIG_DIR} is the folder of this file.
# httpAddress serves probes and metrics without TLS. Open it only to your monitoring.
${stringify(settings, { lineWidth: 0 })}`;
}

/** Returns the files that install a node under systemd, by name. */
export function systemdFiles(): Record<string, string> {
  const read = (name: string): string =>
    readFileSync(new URL(`../../../cluster/systemd/${name}`, import.meta.url), 'utf8');
  return {
    'fencepost.service': read('fencepost.service').replaceAll('node.json', 'node.yaml'),
    'install.sh': read('install.sh'),
  };
}

/** Returns a client's `env`. A POSIX shell does not tell a sourced file its path, but Linux lists it as an open file. */
export function clientEnvironment({ nodes }: Deployment): string {
  const all = (port: 'client' | 'api'): string => nodes.map((node) => addressOf(node, port)).join();
  return `# Load this file into a shell with: . /path/to/env
# The fencepost command and the clients of all languages read these variables.
export FENCEPOST_ENDPOINTS='${all('client')}'
export FENCEPOST_API_ENDPOINTS='${all('api')}'
unset FENCEPOST_BEARER_TOKEN FENCEPOST_CERT_FILE FENCEPOST_KEY_FILE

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
