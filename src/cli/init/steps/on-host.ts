/** The paths and the shell commands on a host. Relative paths start at root's home directory. */
import { ownVersion } from '../../../node/version.js';
import type { CopyData } from './step.js';

export const DATA = '/var/lib/fencepost';
export const CONFIG = '/etc/fencepost';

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

export function stopNode(cluster: string, node: string): string {
  return `${hasNode(cluster, node)} && systemctl disable --now fencepost`;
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
