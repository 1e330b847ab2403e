/** Opens the data directory of a starting node, or finds that it needs a repair. The simulator runs this code too. */
import type { DirectoryId } from '../../base/ids.js';
import type { Store } from '../../core/replica/ports.js';
import type { Replacement } from '../storage/replace.js';
import type { RestoreInfo } from '../storage/restore.js';

/** The steps of a start, each for this node's directory. `src/server/storage` has the functions of the same names. */
export interface DirectorySteps {
  readonly inspectDirectory: () => Promise<
    | { readonly type: 'member'; readonly directory: DirectoryId }
    | { readonly type: 'empty' | 'new'; readonly restored?: RestoreInfo | undefined }
  >;
  /** Binds the ports. It precedes every write, so a second process with the same settings changes nothing. */
  readonly listen: () => Promise<void>;
  readonly openStore: () => Promise<Store>;
  readonly prepareDirectory: () => Promise<DirectoryId>;
  readonly replacementAfter: (error: unknown) => Promise<Replacement>;
  readonly replacementOfEmpty: (directory: DirectoryId) => Promise<Replacement>;
}

/** A data directory after the start. */
export interface DataDirectory {
  readonly directory: DirectoryId;
  /** Set if the directory holds a member. */
  readonly store?: Store;
  readonly restored?: RestoreInfo | undefined;
  /** Set if the node may replace a member. An empty directory may also take part in a bootstrap, or be added. */
  readonly replacement?: Replacement;
}

/** Rejects with the error of a step, unless `autoRepair` is set and a repair is the remedy for that error. */
export async function openDataDirectory(steps: DirectorySteps, autoRepair: boolean): Promise<DataDirectory> {
  const afterFailure = async (error: unknown): Promise<DataDirectory> => {
    if (!autoRepair) throw error;
    const replacement = await steps.replacementAfter(error);
    return { directory: replacement.directory, replacement };
  };
  const found = await steps.inspectDirectory().catch(afterFailure);
  await steps.listen();
  if (!('type' in found)) return found;
  if (found.type === 'member')
    return steps.openStore().then((store) => ({ directory: found.directory, store }), afterFailure);
  const directory = await steps.prepareDirectory();
  // A restored directory is meant for a new cluster, and must not join the old one.
  if (!autoRepair || found.restored !== undefined) return { directory, restored: found.restored };
  return { directory, replacement: await steps.replacementOfEmpty(directory) };
}
