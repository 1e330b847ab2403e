/**
 * A member that has proof of a rollback or of a diverged state retires its directory. A supervisor would otherwise
 * restart it, and nothing would show the damage: a copy would vote again, an intact log would be overwritten, and a
 * diverged member could grant a held domain. A replaced member retires too, or it would compete with its replacement.
 */
import { join } from 'node:path';
import type { NodeId } from '../../base/ids.js';
import { failingDisk, isRepairCause, type RepairNeed } from '../../core/replica/repair/types.js';
import { encodeUtf8 } from '../../base/utf8.js';
import type { RolledBack } from '../../core/raft/rollback.js';
import type { Member } from '../../core/raft/types.js';
import { type Files, nodeFiles, replaceFile } from '../../base/os/files.js';
import { DirectoryRefused, REPLACE_DISK, REPLACE_MEMBER } from './refused.js';

/** Name of the file that holds the reason. */
export const RETIRED_FILE = 'RETIRED';

const LOST_BY_LEADER =
  'Stop all members, and run "fencepost recover" on this directory, which still has those entries (see docs/operations/recovery.md#old-copies-of-the-data-directories)';

/** Why a member leaves the cluster. */
export interface Retirement {
  /** The problem and the operator's next step. */
  readonly reason: string;
  /** Set if the node may come back with a new directory. */
  readonly need?: RepairNeed;
}

/** Returns the retirement of a member that needs one repair too many. */
export function retirementOfFailing(need: RepairNeed): Retirement {
  return { reason: `${failingDisk(need.detail)}. ${REPLACE_DISK}`, need };
}

/** A member whose leader has lost entries may have their only copy, so no repair may replace it. */
export function retirementOf({ message, loser }: RolledBack): Retirement {
  if (loser === 'leader') return { reason: `${message}. ${LOST_BY_LEADER}` };
  return { reason: `${message}. ${REPLACE_MEMBER}`, need: { cause: 'rolled_back', detail: message } };
}

/** Returns the reason and the next step for a member that `reporter` knows to be replaced. */
export function replacedBy({ node, directory }: Member, reporter: NodeId): string {
  return `this member was replaced: ${reporter} reports that ${node} now has the data directory ${directory}. If the replacement runs on another host, disable the service here and delete this directory. To use this host instead, stop any replacement that runs, start this node with an empty directory, and run "fencepost member replace ${node}" with this host's peer address (see docs/operations/recovery.md#replace-a-node)`;
}

/** Durably records why no node may start on this directory again. `fencepost recover` can still read it. */
export function retireDirectory(path: string, { reason, need }: Retirement, files = nodeFiles): Promise<void> {
  const lines = need === undefined ? [reason] : [reason, `repair ${need.cause}: ${need.detail}`];
  return replaceFile(files, path, RETIRED_FILE, encodeUtf8(`${lines.join('\n')}\n`));
}

/** Returns the error with which a start on a retired directory fails. */
export async function retiredError(path: string, files: Files): Promise<DirectoryRefused> {
  const file = join(path, RETIRED_FILE);
  const text = new TextDecoder().decode(await files.read(file)).trim();
  const [, reason = text, cause, detail = ''] = /^(.*)\nrepair (\w+): (.*)$/s.exec(text) ?? [];
  const need = isRepairCause(cause) ? { cause, detail } : undefined;
  return new DirectoryRefused(file, 'this member has left the cluster', `Reason: ${reason}`, { need });
}
