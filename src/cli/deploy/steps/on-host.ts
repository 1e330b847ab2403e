/** The paths and the shell commands on a host. Relative paths start at root's home directory. */
import { RUNS_FILE } from '../../../server/config/init-runs.js';
import { ownVersion } from '../../../server/node/version.js';
import type { CopyData, Erase, HostAction, Stop } from './step.js';

export const DATA = '/var/lib/fencepost';
export const CONFIG = '/etc/fencepost';
export const PROGRAM = '/usr/local/bin/fencepost';
export const BACKUPS = '/var/lib/fencepost-backup';
export const KEPT_HISTORY = '/var/lib/fencepost-history';
const UNITS = '/etc/systemd/system';

export const STOP_BACKUPS = 'systemctl disable --now fencepost-backup.timer';
export const PACK_DATA = `tar -cC ${DATA} .`;
/** Moves the history into a new folder. Root takes it over, because a later user may get the id of the node's user. */
const KEEP_HISTORY = `{ [ ! -d ${DATA}/history ] || { chown -R root:root ${DATA}/history && mv ${DATA}/history "$(mktemp -d ${KEPT_HISTORY}-XXXXXX)/"; }; }`;

/** `architecture` is a value of `process.arch`. */
export function archiveName(architecture: string): string {
  return `fencepost-${ownVersion()}-linux-${architecture}.tar.gz`;
}

/** Succeeds only on a host that has this node. The address may be mistyped, or may have gone to another node since. */
export function hasNode(cluster: string, node: string): string {
  // Both names have only letters, digits and ._-, but YAML may put them in quotes.
  const hasSetting = (key: string, value: string): string =>
    `grep -Eqsx "${key}:\\W+${value.replaceAll('.', '[.]')}\\W*( #.*)?" ${CONFIG}/node.yaml`;
  return `${hasSetting('nodeId', node)} && ${hasSetting('cluster', cluster)}`;
}

export function stopNode(cluster: string, { target }: Stop): string {
  return `${hasNode(cluster, target.name)} && systemctl disable --now fencepost`;
}

export function uninstall(cluster: string, { target, what }: Extract<HostAction, { type: 'uninstall' }>): string {
  const isOurs =
    what === 'node' ? hasNode(cluster, target.name) : `grep -qsF /${cluster}.backup ${UNITS}/fencepost-backup.service`;
  return `if ${isOurs}; then ${removal(what)}; else echo This host has no ${what} of ${cluster}.; fi`;
}

export function erase(cluster: string, { target, firstRun, sparesLiveNode, sparesHistory }: Erase): string {
  const isOurs = `${hasNode(cluster, target.name)} && grep -qs ^${firstRun} ${CONFIG}/${RUNS_FILE}`;
  const isLive = `systemctl is-active --quiet fencepost || ls ${UNITS}/*.wants/fencepost.service >/dev/null 2>&1`;
  const spare = sparesLiveNode
    ? `elif ${isLive}; then echo ${target.name} is in service here, and was not erased.; `
    : '';
  const steps = [...(sparesHistory ? [KEEP_HISTORY] : []), removal('node')];
  return `if ! { ${isOurs}; }; then echo This host has no ${target.name} of this deployment.; ${spare}else ${steps.join(' && ')}; fi`;
}

/** Removes what the installer has put on a host, apart from any backups. The settings go last, so that it can be repeated. */
function removal(what: 'node' | 'backups'): string {
  const name = what === 'node' ? 'fencepost' : 'fencepost-backup';
  const unit = what === 'node' ? 'fencepost.service' : 'fencepost-backup.timer';
  // The data directory may be a mount point, or a link to one.
  const data = [
    `{ [ ! -d ${DATA} ] || find ${DATA}/ -mindepth 1 -maxdepth 1 ! -name lost+found -exec rm -rf {} +; }`,
    `rm -rf ${DATA}.old-* && { rmdir ${DATA} 2>/dev/null || :; }`,
  ];
  // A later user with the same number must not own the backups.
  const backups = [`{ [ ! -d ${BACKUPS} ] || chown -R root:root ${BACKUPS}/; }`];
  const steps = [
    `{ [ ! -e ${UNITS}/${unit} ] || systemctl disable --now ${unit}; }`,
    `rm -f ${UNITS}/${name}.service ${UNITS}/${name}.timer /usr/local/bin/${name} && systemctl daemon-reload`,
    ...(what === 'node' ? data : backups),
    // A node and the backups may share a host, and thus a release.
    `for release in /opt/fencepost-*-linux-*; do readlink ${PROGRAM} ${PROGRAM}-backup | grep -qF "$release/" || rm -rf "$release"; done`,
    `{ ! id ${name} >/dev/null 2>&1 || PATH=$PATH:/usr/sbin userdel --force ${name}; }`,
    // Not every distribution deletes a user's group, which would then fail the next installation.
    `{ PATH=$PATH:/usr/sbin groupdel ${name} 2>/dev/null || :; }`,
    `rm -rf /etc/${name}`,
  ];
  return steps.join(' && ');
}

export function unpackData({ copy }: CopyData): string {
  return `mkdir -p ${copy} && tar -xC ${copy}`;
}

/** No node starts on a retired directory, and a later move cannot bring its outdated data back. */
export function retireData({ copy }: CopyData): string {
  return `echo it was moved to another host >${DATA}/RETIRED && touch ${copy}.copied`;
}

/** A second transfer would retire the copy too. */
export function isCopied({ copy }: CopyData): string {
  return `test -e ${copy}.copied`;
}
