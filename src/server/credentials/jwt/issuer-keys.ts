/** Keeps the last good keys of an issuer, so that its outage costs no lease. */
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { withoutBearerTokens } from '../../../base/bearer-token.js';
import { errorMessage } from '../../../base/error-message.js';
import type { Issuer } from '../../../core/replica/access/policy.js';
import { nodeFiles, replaceFile } from '../../../base/os/files.js';
import type { Log } from '../../log/log.js';
import { parseKeySet, type PublicKey, readKeySet } from './key-set.js';

/** The intervals of the regular reads, and the least ones after a failure or between reads for unknown keys. */
const OF_ADDRESS = { regularMs: 60_000, leastMs: 3_000 };
const OF_FILE = { regularMs: 1_000, leastMs: 100 };
/** How long a call waits for a read, which is less than its usual timeout. The read continues, and the client retries. */
const PATIENCE_MS = 3_000;

/** What the keys need of their node. */
export interface KeyPorts {
  readonly log: Log;
  /** Undefined until the node owns its data directory. */
  readonly dataDir: () => string | undefined;
  readonly changed: () => void;
}

/** The keys of one entry of `issuers`. */
export class IssuerKeys {
  readonly issuer: Issuer;
  /** Empty until the first successful read. */
  keys: readonly PublicKey[] = [];
  /** Why the last read failed. */
  problem: string | undefined;
  readonly #ports: KeyPorts;
  readonly #intervals: typeof OF_FILE;
  /** The file in the data directory with which a node can restart during an outage. Its name binds it to the source. */
  readonly #copy: string | undefined;
  /** The keys of the replaced entry, until this one's source has been read. */
  #former: readonly PublicKey[] | undefined;
  /** Whether the source listed no key at the last successful read. */
  #isWithdrawn = false;
  #copied: string | undefined;
  #reading: Promise<void> | undefined;
  #demanded: Promise<void> | undefined;
  #readAt = -Infinity;
  #demandedAt = -Infinity;

  /** `replaced` is the entry before an edit. Its keys bridge a mistake in that edit. */
  constructor(issuer: Issuer, ports: KeyPorts, replaced?: IssuerKeys) {
    // An entry that has not finished a read may have no keys to hand on, and must not hide the saved copy.
    if (replaced) {
      const isBlank = replaced.#readAt === -Infinity && replaced.keys.length === 0;
      this.#former = replaced.#former ?? (isBlank ? undefined : replaced.keys);
    }
    this.issuer = issuer;
    this.#ports = ports;
    this.#intervals = issuer.jwksUrl === undefined ? OF_FILE : OF_ADDRESS;
    const source = createHash('sha256').update(JSON.stringify([issuer.issuer, issuer.jwksUrl]));
    this.#copy = issuer.jwksUrl && `KEYS-${source.digest('hex').slice(0, 32)}`;
  }

  /** Defined while the operator must act. An outage of the source is no alarm. */
  get alarm(): string | undefined {
    const { name } = this.issuer;
    if (this.#readAt === -Infinity) return undefined;
    if (this.#isWithdrawn) return withdrawal(name);
    if (this.keys.length === 0)
      return `this node has no keys of the issuer ${name}, and cannot serve its tokens; the log says why`;
    return (
      this.#former &&
      `the edited entry of the issuer ${name} leads to no keys, so its former keys remain in use; the log says why`
    );
  }

  /** Starts a read if one is due. */
  tick(): void {
    const { regularMs, leastMs } = this.#intervals;
    if (performance.now() - this.#readAt >= (this.problem === undefined ? regularMs : leastMs))
      this.#read().catch((error: unknown) => {
        this.#report(errorMessage(error));
      });
  }

  /** Whether a read is in progress that is likely to succeed. */
  get isReading(): boolean {
    return this.#reading !== undefined && this.problem === undefined;
  }

  /** Waits for the read in progress. Returns whether it has ended. */
  async awaitRead(): Promise<boolean> {
    return this.#reading === undefined || endsWithin(PATIENCE_MS, this.#reading);
  }

  /**
   * Waits for a read that starts after this call, because a token has an unknown key. Anyone can send such a token, so
   * these reads are spaced and shared. While the source fails, a caller does not wait for a turn. Returns whether
   * that read has ended.
   */
  async demand(): Promise<boolean> {
    const waitMs = Math.max(0, this.#demandedAt + this.#intervals.leastMs - performance.now());
    if (this.problem !== undefined && (waitMs > 0 || this.#reading !== undefined)) return false;
    this.#demanded ??= setTimeout(waitMs, undefined, { ref: false }).then(async () => {
      await this.#reading;
      this.#demanded = undefined;
      this.#demandedAt = performance.now();
      await this.#read();
    });
    return endsWithin(waitMs + PATIENCE_MS, this.#demanded);
  }

  #read(): Promise<void> {
    const dataDir = this.#ports.dataDir();
    if (dataDir === undefined) return Promise.resolve();
    return (this.#reading ??= this.#load(dataDir).finally(() => {
      this.#reading = undefined;
      this.#readAt = performance.now();
    }));
  }

  async #load(dataDir: string): Promise<void> {
    const reading = readKeySet(this.issuer).then(parseKeySet);
    // The copy may have a withdrawn key, so the source comes first, unless it fails or is slow.
    const isFirstRead = this.#readAt === -Infinity;
    if (isFirstRead) {
      const wasReadInTime = await endsWithin(PATIENCE_MS, reading).catch(() => false);
      if (!wasReadInTime) this.#use(this.#former ?? (await this.#readCopy(dataDir)));
    }
    let keys: readonly PublicKey[];
    try {
      keys = await reading;
    } catch (error) {
      this.#report(withoutBearerTokens(errorMessage(error)));
      return;
    }
    this.#former = undefined;
    this.#report(undefined);
    if (keys.length === 0 && !this.#isWithdrawn) this.#ports.log.warn(withdrawal(this.issuer.name));
    this.#isWithdrawn = keys.length === 0;
    this.#use(keys);
    await this.#writeCopy(dataDir);
  }

  #report(problem: string | undefined): void {
    if (problem === this.problem) return;
    this.problem = problem;
    const { name: issuer, jwksFile, jwksUrl: source = jwksFile ?? '' } = this.issuer;
    const { log } = this.#ports;
    if (problem === undefined) log.info("an issuer's keys can be read again", { issuer });
    else log.error("an issuer's keys cannot be read", { issuer, source, problem, keysInUse: this.keys.length });
  }

  #use(keys: readonly PublicKey[]): void {
    const [before, after] = [this.keys, keys].map((set) => String(set.map(({ material }) => material).sort()));
    this.keys = keys;
    if (before === after) return;
    this.#ports.log.audit('issuer keys loaded', { issuer: this.issuer.name, keys: keys.length });
    this.#ports.changed();
  }

  async #readCopy(dataDir: string): Promise<PublicKey[]> {
    if (this.#copy === undefined) return [];
    return readFile(join(dataDir, this.#copy), 'utf8')
      .then(parseKeySet)
      .catch(() => []);
  }

  async #writeCopy(dataDir: string): Promise<void> {
    const text = JSON.stringify({ keys: this.keys.map(({ jwk }) => jwk) });
    if (this.#copy === undefined || text === this.#copied) return;
    try {
      await replaceFile(nodeFiles, dataDir, this.#copy, Buffer.from(text));
      this.#copied = text;
    } catch (error) {
      const fields = { issuer: this.issuer.name, error: errorMessage(error) };
      this.#ports.log.warn("an issuer's keys could not be saved in the data directory", fields);
    }
  }
}

function withdrawal(name: string): string {
  return `this node has no keys of the issuer ${name}, because its key set is empty, which revokes all its tokens; restore its keys, or remove it from the access file`;
}

/** Returns whether `work` ends within `ms`. Rejects if it fails in that time. */
function endsWithin(ms: number, work: Promise<unknown>): Promise<boolean> {
  return Promise.race([work.then(() => true), setTimeout(ms, false, { ref: false })]);
}
