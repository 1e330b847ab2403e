/** Watches the data directory of a running node. */
import { errorMessage } from '../base/error-message.js';
import type { Store } from '../replica/ports.js';
import type { Event } from '../replica/types.js';
import type { Log } from '../log/log.js';
import type { NodePorts } from './ports.js';

type LostFileCheck = ReturnType<NodePorts['lostFileCheck']>;

const POLL_MS = 1_000;
const NEXT =
  'If the original was only moved, move it back. Otherwise start this node with an empty directory, and unless it has autoRepair, run "fencepost member replace" (see docs/operations/troubleshooting.md#recovery). To start over, stop all nodes before you delete their directories';

/** Reports the free space every second, and ends the node if it has lost a file. Returns a function that stops. */
export function watchDisk(
  dataDir: string,
  store: Pick<Store, 'filesVersion'>,
  ports: Pick<NodePorts, 'diskFree' | 'lostFileCheck'>,
  log: Log,
  dispatch: (event: Event) => void,
  end: (ending: { readonly type: 'disk'; readonly error: Error }) => void,
): () => void {
  const findLostFile = betweenRewrites(store, () => ports.lostFileCheck(dataDir));
  let stopped = false;
  let areExhausted = false;
  let timer: NodeJS.Timeout | undefined;
  const check = async (): Promise<void> => {
    const [free, lost] = await Promise.allSettled([ports.diskFree(dataDir), findLostFile()]);
    if (stopped) return;
    if (lost.status === 'fulfilled' && lost.value !== undefined) {
      end({ type: 'disk', error: new Error(`${lost.value}, so a restart would lose data. ${NEXT}`) });
      return;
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
