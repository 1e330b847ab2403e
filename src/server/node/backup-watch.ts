import { dirname, join } from 'node:path';
import { BACKUP_INTERVAL_FILE } from '../config/backup-interval.js';
import { type FileSetting, keepPolling, type PolledFiles, read } from '../config/polled-files.js';
import type { Log } from '../log/log.js';
import type { BackupSource } from '../api/admission/backup.js';

/** The timer of the backups waits this long after a boot of its host. */
const BOOT_DELAY_MS = 5 * 60_000;

/** Notices that this node has sent none of the scheduled backups. Any node may send them, so `health` asks all. */
export class BackupWatch implements PolledFiles {
  readonly alarm = undefined;
  readonly #file: FileSetting;
  readonly #now: () => number;
  #intervalMs = 0;
  /** The latest of the node's start, a change of the schedule, and a complete backup. */
  #since: number;

  constructor(configPath: string, now = (): number => performance.now()) {
    this.#file = { name: BACKUP_INTERVAL_FILE, path: join(dirname(configPath), BACKUP_INTERVAL_FILE) };
    this.#now = now;
    this.#since = now();
  }

  /** The time without a backup, once two scheduled ones are missing. Otherwise undefined. */
  get withoutBackupMs(): number | undefined {
    const elapsedMs = Math.round(this.#now() - this.#since);
    return this.#intervalMs > 0 && elapsedMs > 2 * this.#intervalMs + BOOT_DELAY_MS ? elapsedMs : undefined;
  }

  /** Returns a function that stops. */
  watch(log: Log): () => void {
    return keepPolling(this, (error) => {
      log.error(`${BACKUP_INTERVAL_FILE} could not be checked`, { error: String(error) });
    });
  }

  async poll(): Promise<void> {
    const contents = await read(this.#file);
    const intervalMs = ('bytes' in contents && Number(contents.bytes.toString())) || 0;
    if (intervalMs !== this.#intervalMs) this.#since = this.#now();
    this.#intervalMs = intervalMs;
  }

  /** Returns a source like `source`, whose complete backups count. */
  observe(source: BackupSource): BackupSource {
    const onComplete = (): void => {
      this.#since = this.#now();
    };
    return async function* (order) {
      yield* source(order);
      onComplete();
    };
  }
}
