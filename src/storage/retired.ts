/**
 * A member that has proof of a rollback or of a diverged state retires its directory. A supervisor would otherwise
 * restart it, and nothing would show the damage: a copy would vote again, an intact log would be overwritten, and a
 * diverged member could grant a held domain. A replaced member retires too, or it would compete with its replacement.
 */
import { join } from 'node:path';
import type { NodeId } from '../base/ids.js';
import { encodeUtf8 } from '../base/utf8.js';
import type { RolledBack } from '../raft/rollback.js';
import type { Member } from '../raft/types.js';
import { type Files, nodeFiles, replaceFile } from './files.js';
import { DirectoryRefused, REPLACE_MEMBER } from './refused.js';

/** Name of the file that holds the reason. */
export const RETIRED_FILE = 'RETIRED';

const LOST_BY_LEADER =
  'Stop all members, and run "fencepost recover" on this directory, which still has those entries (see docs/operations/rollback.md)';

/** Returns the problem and the operator's next step. */
export function retirementOf({ message, loser }: RolledBack): string {
  return `${message}. ${loser === 'self' ? REPLACE_MEMBER : LOST_BY_LEADER}`;
}

/** Returns the reason and the next step for a member that `reporter` knows to be replaced. */
export function replacedBy({ node, directory }: Member, reporter: NodeId): string {
  return `this member was replaced: ${reporter} reports that ${node} now has the data directory ${directory}. If the replacement runs on another host, disable the service here and delete this directory. To use this host instead, stop the replacement, start this node with an empty directory, and run "fencepost member replace ${node}" with this host's peer address (see docs/operations/by-hand.md#a-disk-is-lost)`;
}

/** Durably records why no node may start on this directory again. `fencepost recover` can still read it. */
export function retireDirectory(path: string, reason: string, files = nodeFiles): Promise<void> {
  return replaceFile(files, path, RETIRED_FILE, encodeUtf8(`${reason}\n`));
}

/** Returns the error with which a start on a retired directory fails. */
export async function retiredError(path: string, files: Files): Promise<DirectoryRefused> {
  const file = join(path, RETIRED_FILE);
  const reason = new TextDecoder().decode(await files.read(file)).trim();
  return new DirectoryRefused(file, 'this member has left the cluster', `Reason: ${reason}`);
}
