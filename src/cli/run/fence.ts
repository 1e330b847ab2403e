/** `--fence`, which makes PostgreSQL check the lease of a command that knows nothing of tokens. */
import { addAbortListener } from 'node:events';
import type { Lease } from '../../client/lease/lease.js';
import { openFailure } from '../../guard/admin/open-failure.js';
import { ResourceError } from '../../guard/admin/resource-error.js';
import { ProgramFence } from '../../guard/postgres/admin/program-fence.js';
import type { Io } from '../io.js';

/** The database of `--fence`. Both methods reject with a `ResourceError`, and do so at once when their signal aborts. */
export class FencedDatabase {
  readonly #address: string;
  readonly #timeoutMs: number;
  readonly #io: Io;

  constructor(address: string, timeoutMs: number, io: Io) {
    this.#address = address;
    this.#timeoutMs = timeoutMs;
    this.#io = io;
  }

  /** Finds a wrong address before the lease is requested. A standby would otherwise find it only at its takeover. */
  async check(signal: AbortSignal): Promise<void> {
    await this.#use(signal, 0, () => Promise.resolve());
  }

  /** Raises the fence to the lease's token. Returns warnings for the user. */
  async raise(lease: Lease, signal: AbortSignal): Promise<readonly string[]> {
    return await this.#use(signal, lease.ttlMs, (fence) => fence.raise(lease, lease.ttlMs));
  }

  async #use<T>(signal: AbortSignal, waitMs: number, work: (fence: ProgramFence) => Promise<T>): Promise<T> {
    let fence: ProgramFence | undefined;
    const openAndWork = async (): Promise<T> => {
      const { folder, environment } = this.#io;
      try {
        fence = new ProgramFence(this.#address, { folder, timeoutMs: this.#timeoutMs }, environment);
        await fence.open();
      } catch (error) {
        throw openFailure(this.#address, '--fence', error);
      }
      return await work(fence);
    };
    // The server's timeouts come first, and say more. This one covers a network that has become silent.
    const limitMs = waitMs + 2 * this.#timeoutMs;
    let timer: NodeJS.Timeout | undefined;
    let listener: Disposable | undefined;
    const abandoned = new Promise<never>((_, reject) => {
      const abandon = (reason: string): void => {
        reject(new ResourceError('NO_CONNECTION', `the database of --fence ${reason}`));
      };
      timer = setTimeout(abandon, limitMs, `did not respond within ${limitMs} ms: check it, or raise --timeout`);
      listener = addAbortListener(signal, () => {
        abandon('had not responded yet');
      });
    });
    try {
      return await Promise.race([openAndWork(), abandoned]);
    } finally {
      clearTimeout(timer);
      listener?.[Symbol.dispose]();
      // A silent network would never confirm the close.
      fence?.close().catch(() => undefined);
    }
  }
}
