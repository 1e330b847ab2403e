/** The paths and the shell commands on a host. Relative paths start at root's home directory. */
import { ownVersion } from '../../../node/version.js';
import type { CopyData, HostAction, Stop } from './step.js';

export const DATA = '/var/lib/fencepost';
export const CONFIG = '/etc/fencepost';
export const PROGRAM = '/usr/local/bin/fencepost';
export const BACKUPS = '/var/lib/fencepost-backup';
const UNITS = '/etc/systemd/system';

export const STOP_BACKUPS = 'systemctl disable --now fencepost-backup.timer';
export const PACK_DATA = `tar -cC ${DATA} .`;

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

export function stopNode(cluster: string, { target, deletesKeys }: Stop): string {
  const keys = deletesKeys === true ? ` && rm -f ${CONFIG}/peer-key.pem ${CONFIG}/server-key.pem` : '';
  return `${hasNode(cluster, target.name)} && systemctl disable --now fencepost${keys}`;
}

/** Removes what the installer has put on a host, apart from any backups. The settings go last, so that it can be repeated. */
export function uninstall(cluster: string, { target, what }: Extract<HostAction, { type: 'uninstall' }>): string {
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
    `rm -rf /etc/${name}`,
  ];
  const isOurs =
    what === 'node' ? hasNode(cluster, target.name) : `grep -qsF /${cluster}.backup ${UNITS}/${name}.service`;
  return `if ${isOurs}; then ${steps.join(' && ')}; else echo This host has no ${what} of ${cluster}.; fi`;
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
