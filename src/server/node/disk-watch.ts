/** Watches the data directory of a running node. */
import { errorMessage } from '../../base/error-message.js';
import type { Store } from '../../core/replica/ports.js';
import type { Event } from '../../core/replica/types.js';
import type { Log } from '../log/log.js';
import type { LostFile } from '../storage/lost-files.js';
import type { NodePorts } from './ports.js';

type LostFileCheck = () => Promise<{ readonly problem: string; readonly isMendable: boolean } | undefined>;

const POLL_MS = 1_000;
const NEXT =
  'If the original was only moved, move it back. Otherwise start this node with an empty directory, and if autoRepair is off, run "fencepost member replace" (see docs/operations/recovery.md). To start over, stop all nodes before you delete their directories';

/**
 * Reports the free space every second. A lost file is damage if `canMend` says that a rewrite may bring it back, and
 * otherwise ends the node. Returns a function that stops.
 */
export function watchDisk(
  dataDir: string,
  store: Pick<Store, 'filesVersion'>,
  ports: Pick<NodePorts, 'diskFree' | 'lostFileCheck'>,
  log: Log,
  dispatch: (event: Event) => void,
  canMend: (lost: LostFile) => Promise<boolean>,
  end: (ending: { readonly type: 'disk'; readonly error: Error }) => void,
): () => void {
  const findLostFile = betweenRewrites(store, () => {
    const find = ports.lostFileCheck(dataDir);
    return async () => {
      const lost = await find();
      return lost && { problem: lost.problem, isMendable: await canMend(lost).catch(() => false) };
    };
  });
  let stopped = false;
  let areExhausted = false;
  let timer: NodeJS.Timeout | undefined;
  const check = async (): Promise<void> => {
    // A rewrite may end while the free space is read, which would make an earlier finding stale.
    const [free] = await Promise.allSettled([ports.diskFree(dataDir)]);
    const [lost] = await Promise.allSettled([findLostFile()]);
    if (stopped) return;
    if (lost.status === 'fulfilled' && lost.value !== undefined) {
      const { problem, isMendable } = lost.value;
      if (!isMendable) {
        end({ type: 'disk', error: new Error(`${problem}, so a restart would lose data. ${NEXT}`) });
        return;
      }
      dispatch({ type: 'damaged', detail: problem });
    }
    // An error such as a lack of file descriptors says nothing about the files.
    if (lost.status === 'rejected')
      log.warn('the files of the data directory cannot be checked', { error: errorMessage(lost.reason) });
    const lacksDescriptor = lost.status === 'rejected' && isOutOfDescriptors(lost.reason);
    if (lacksDescriptor !== areExhausted) dispatch({ type: 'descriptors', areExhausted: lacksDescriptor });
    areExhausted = lacksDescriptor;
    if (free.status === 'fulfilled') dispatch({ type: 'diskFree', bytes: free.value });
    else log.warn('the free space of the data directory cannot be read', { error: errorMessage(free.reason) });
    timer = setTimeout(poll, POLL_MS);
  };
  const poll = (): void => {
    check().catch((error: unknown) => {
      end({ type: 'disk', error: new Error(`${dataDir} can no longer be watched: ${errorMessage(error)}`) });
    });
  };
  poll();
  return () => {
    stopped = true;
    clearTimeout(timer);
  };
}

/** A rewrite replaces the database's files on purpose. The check rests meanwhile, and then starts afresh. */
function betweenRewrites(store: Pick<Store, 'filesVersion'>, create: () => LostFileCheck): LostFileCheck {
  let current: { readonly version: number; readonly check: LostFileCheck } | undefined;
  return async () => {
    const version = store.filesVersion;
    if (version === undefined) return undefined;
    if (current?.version !== version) current = { version, check: create() };
    const lost = await current.check();
    return store.filesVersion === version ? lost : undefined;
  };
}

/** The limit is that of the process, or that of the whole system. */
function isOutOfDescriptors(error: unknown): boolean {
  return Error.isError(error) && 'code' in error && (error.code === 'EMFILE' || error.code === 'ENFILE');
}
