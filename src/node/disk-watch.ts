/** Watches the data directory of a running node. */
import { errorMessage } from '../base/error-message.js';
import type { Event } from '../replica/types.js';
import type { Log } from './log/log.js';
import type { NodePorts } from './ports.js';

const POLL_MS = 1_000;

/** Reports the free space every second, and ends the node if its directory is deleted. Returns a function that stops. */
export function watchDisk(
  dataDir: string,
  ports: Pick<NodePorts, 'diskFree'>,
  log: Log,
  dispatch: (event: Event) => void,
  end: (ending: { readonly type: 'disk'; readonly error: Error }) => void,
): () => void {
  const poll = (): void => {
    ports.diskFree(dataDir).then(
      (bytes) => {
        dispatch({ type: 'diskFree', bytes });
      },
      (error: unknown) => {
        // Writes and syncs to a deleted file still succeed, but the data would be gone after a restart.
        if (error instanceof Error && 'code' in error && error.code === 'ENOENT') {
          const next = 'to start over, stop all nodes before you delete their directories';
          end({ type: 'disk', error: new Error(`${dataDir} no longer exists; ${next}`) });
          return;
        }
        log.warn('the free space of the data directory cannot be read', { error: errorMessage(error) });
      },
    );
  };
  poll();
  const timer = setInterval(poll, POLL_MS);
  return () => {
    clearInterval(timer);
  };
}
