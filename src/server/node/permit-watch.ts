import { errorMessage } from '../../base/error-message.js';
import type { DirectoryId } from '../../base/ids.js';
import { keepPolling, read } from '../config/polled-files.js';
import type { NodeConfig } from '../config/types.js';
import type { Log } from '../log/log.js';
import { hasPermit, removePermit } from '../storage/bootstrap-permit.js';

/**
 * Looks for an operator's permit to bootstrap, until the node is a member. No permit outlives the data directory: it is
 * inside the directory, or it names the directory's id. The second kind is for a writer that cannot reach the volume.
 */
export class PermitWatch {
  /** The id of the data directory, while it holds no member. */
  emptyDirectory: DirectoryId | undefined;
  readonly #config: NodeConfig;
  readonly #log: Log;
  #stopPolling = (): void => undefined;

  constructor(config: NodeConfig, log: Log) {
    this.#config = config;
    this.#log = log;
  }

  /** Calls `found` as soon as `directory` has a permit. Resolves after the first look. */
  async watch(directory: DirectoryId, found: () => void): Promise<void> {
    this.emptyDirectory = directory;
    const poll = async (): Promise<void> => {
      const isPermitted = await this.#isPermitted(directory);
      if (!isPermitted || this.emptyDirectory === undefined) return;
      this.#stopPolling();
      found();
    };
    this.#stopPolling = keepPolling({ alarm: undefined, poll }, (error) => {
      this.#log.error('the permit to bootstrap could not be checked', { error: errorMessage(error) });
    });
    await poll();
  }

  /** Deletes the permit. Every start of a member does so, because an earlier process may have crashed first. */
  useUp(): void {
    this.stop();
    removePermit(this.#config.dataDir).catch((error: unknown) => {
      this.#log.error('the permit to bootstrap could not be deleted', { error: errorMessage(error) });
    });
  }

  stop(): void {
    this.emptyDirectory = undefined;
    this.#stopPolling();
  }

  async #isPermitted(directory: DirectoryId): Promise<boolean> {
    const { dataDir, bootstrapPermitFile: path } = this.#config;
    if (await hasPermit(dataDir)) return true;
    if (path === '') return false;
    const contents = await read({ name: 'bootstrapPermitFile', path });
    return 'bytes' in contents && contents.bytes.toString().split(/\s+/).includes(directory);
  }
}
