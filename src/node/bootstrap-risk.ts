/** Warns of settings with which a member that loses its disk could start a second cluster. */
import type { NodeWarning } from '../base/api.js';
import { errorMessage } from '../base/error-message.js';
import { keepPolling, type PolledFiles, read } from '../config/polled-files.js';
import type { NodeConfig } from '../config/types.js';
import { UsageError } from '../config/usage-error.js';
import type { Log } from '../log/log.js';

const FIX =
  'run "fencepost deploy mark-started --dir FOLDER", or without that directory set requireHold and remove holdMs';

/** The node's configuration file. */
export interface SettingsFile {
  readonly path: string;
  /** Returns the settings of the next start. Throws {@link UsageError}. */
  readonly load: () => NodeConfig;
}

/** The settings matter only to the next start, so a corrected file ends the warning without a restart. */
export class BootstrapRisk implements PolledFiles {
  readonly alarm = undefined;
  /** The current members. The list is empty until this node has joined. */
  members: readonly string[] = [];
  readonly #file: SettingsFile | undefined;
  #config: NodeConfig;
  #bytes: Buffer | undefined;

  constructor(config: NodeConfig, file: SettingsFile | undefined) {
    this.#config = config;
    this.#file = file;
  }

  get warnings(): NodeWarning[] {
    if (this.members.length === 0 || !mayBootstrap(this.#config)) return [];
    const { members, holdMs, floor, formDelayMs, peerCertFile } = this.#config;
    const unlisted = new Set(this.members.filter((name) => !members.some(({ nodeId }) => nodeId === name)));
    if (unlisted.size > 0) {
      const cause = `form is set and members lacks ${[...unlisted].join(', ')}`;
      return [{ message: `${cause}, so a lost disk can start a second cluster beside this one; ${FIX}` }];
    }
    // A cluster for tests is meant to start afresh. Without a file, as on Kubernetes, the next settings are unknown.
    if (formDelayMs === 0 || peerCertFile === '' || this.#file === undefined) return [];
    if (holdMs > 0)
      return floor === 0
        ? []
        : [{ message: `holdMs allows another bootstrap with the same floor, which can lower the tokens; ${FIX}` }];
    return [{ message: `form is set without requireHold, so the loss of all disks grants held leases again; ${FIX}` }];
  }

  /** Returns a function that stops. */
  watch(log: Log): () => void {
    if (this.#file === undefined || !mayBootstrap(this.#config)) return () => undefined;
    return keepPolling(this, (error) => {
      log.error('the configuration file could not be checked', { error: errorMessage(error) });
    });
  }

  async poll(complete = false): Promise<void> {
    if (this.#file === undefined || (!complete && this.warnings.length === 0)) return;
    const contents = await read({ name: 'config', path: this.#file.path });
    if ('error' in contents || this.#bytes?.equals(contents.bytes) === true) return;
    this.#bytes = contents.bytes;
    try {
      this.#config = this.#file.load();
    } catch (error) {
      // The file may be half written, or have the settings of a later release.
      if (!(error instanceof UsageError)) throw error;
    }
  }
}

function mayBootstrap({ form, requireHold, holdMs }: NodeConfig): boolean {
  return form && (!requireHold || holdMs > 0);
}
