import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { Gate } from '../../server/access/gate.js';
import type { Policy } from '../../server/access/policy.js';
import { expiryWarnings } from '../../server/access/status.js';
import { type FileContents, type FileSetting, type PolledFiles, read, readNow } from '../config/polled-files.js';
import type { NodeConfig } from '../config/types.js';
import { UsageError } from '../config/usage-error.js';
import type { Log } from '../log/log.js';
import { DenialLog } from './denial-log.js';
import { parsePolicy } from './parse.js';

/** A valid file. */
interface Loaded {
  readonly policy: Policy;
  readonly warnings: readonly string[];
  /** The hash of the file, as `sha256sum` prints it. */
  readonly sha256: string;
  readonly digest: string;
}

/** The access file of a node, and the gate that enforces its last valid contents. */
export class AccessFile implements PolledFiles {
  readonly gate: Gate;
  readonly denials: DenialLog;
  readonly #setting: FileSetting;
  readonly #seesSubjects: boolean;
  readonly #log: Log;
  /** The contents at the last poll. */
  #seen: FileContents;
  /** The contents that were last loaded or rejected. */
  #checked: FileContents;
  #loaded: Loaded;
  #reloadFailing = false;
  /** The warnings at the last check of the expiries. They have been logged. */
  #expiries = new Set<string>();

  /** Reads `config.accessFile`. @throws {@link UsageError} that lists the problems of the file. */
  constructor(config: NodeConfig, log: Log) {
    this.#setting = { name: `accessFile (${config.accessFile})`, path: config.accessFile };
    this.#seesSubjects = config.clientCaFile !== '';
    this.#log = log;
    this.#seen = readNow(this.#setting);
    this.#checked = this.#seen;
    const loaded = load(config.accessFile, this.#seen);
    if ('problems' in loaded) throw new UsageError(`${this.#setting.name} cannot be used`, loaded.problems);
    this.denials = new DenialLog(log);
    this.gate = new Gate({
      policy: loaded.policy,
      encrypted: config.clientCertFile !== '',
      denied: (denial) => {
        this.denials.add(denial);
      },
    });
    this.#loaded = loaded;
    this.#announce();
    this.checkExpiries();
  }

  /** True while the file is invalid. Its older contents remain in use, and a restart would fail. */
  get reloadFailing(): boolean {
    return this.#reloadFailing;
  }

  get alarm(): string | undefined {
    if (!this.#reloadFailing) return undefined;
    return 'the access file is invalid and was not loaded, so the older roles remain in use and a restart would fail; fix the problems that the log lists';
  }

  /** Identifies the rules in use. The file's format, order and comments do not change it. */
  get digest(): string {
    return this.#loaded.digest;
  }

  /** The earliest expiry among the listed tokens, in Unix milliseconds, or Infinity. */
  get firstExpiry(): number {
    return [...this.#loaded.policy.tokens.values()].reduce(
      (first, { expiresAt }) => Math.min(first, expiresAt),
      Infinity,
    );
  }

  /** Logs each token that is about to expire or has expired once, and ends the streams of the expired ones. */
  checkExpiries(): void {
    const current = new Set(expiryWarnings(this.#loaded.policy));
    const added = [...current].filter((warning) => !this.#expiries.has(warning));
    this.#expiries = current;
    for (const warning of added) this.#log.warn(warning);
    if (added.length > 0) this.gate.recheck();
  }

  async poll(complete = false): Promise<void> {
    const contents = await read(this.#setting);
    // Two consecutive polls must agree, so that a file that is being written causes no error.
    const stable = complete || isDeepStrictEqual(contents, this.#seen);
    this.#seen = contents;
    if (!stable || isDeepStrictEqual(contents, this.#checked)) return;
    this.#checked = contents;
    const loaded = load(this.#setting.path, contents);
    this.#reloadFailing = 'problems' in loaded;
    if ('problems' in loaded) {
      this.#log.error('the access file cannot be used; its last valid contents remain in use', {
        path: this.#setting.path,
        faults: loaded.problems.join('; '),
      });
      return;
    }
    this.#loaded = loaded;
    this.#announce();
    // The denials that this change causes get their own lines, even if the same clients were denied a moment ago.
    this.denials.endInterval();
    this.gate.replace(loaded.policy);
  }

  #announce(): void {
    const { policy, warnings, sha256, digest } = this.#loaded;
    this.#log.audit('access file loaded', { path: this.#setting.path, principals: policy.roles.size, sha256, digest });
    for (const warning of warnings) this.#log.warn(warning);
    if (!this.#seesSubjects && [...policy.roles.keys()].some((name) => name.includes('=')))
      this.#log.warn('the access file lists certificate subjects, but this node asks for none: set clientCaFile');
  }
}

function load(path: string, contents: FileContents): Loaded | { readonly problems: readonly string[] } {
  if ('error' in contents) return { problems: [`the file cannot be read: ${contents.error}`] };
  const parsed = parsePolicy(basename(path), contents.bytes);
  return 'problems' in parsed ? parsed : { ...parsed, sha256: hashOf(contents.bytes), digest: digestOf(parsed.policy) };
}

/** Members of different versions compare digests. Only granted rights count, so a new kind of role changes none. */
function digestOf({ roles, tokens }: Policy): string {
  const grants = new Set<string>();
  for (const [principal, granted] of roles)
    for (const [role, value] of Object.entries<boolean | readonly string[]>({ ...granted }))
      for (const scope of [value].flat()) if (scope !== false) grants.add(JSON.stringify([principal, role, scope]));
  for (const [hash, { principal, expiresAt }] of tokens) grants.add(JSON.stringify([principal, hash, expiresAt]));
  return hashOf([...grants].sort().join('')).slice(0, 16);
}

function hashOf(data: string | Buffer): string {
  return createHash('sha256').update(data).digest('hex');
}
