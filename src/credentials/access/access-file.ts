import { createHash } from 'node:crypto';
import { basename, dirname, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { AccessControl } from '../../server/access/access-control.js';
import type { Issuer, Policy } from '../../server/access/policy.js';
import { expiryWarnings } from '../../server/access/status.js';
import { type FileContents, type FileSetting, type PolledFiles, read, readNow } from '../../config/polled-files.js';
import type { NodeConfig } from '../../config/types.js';
import { UsageError } from '../../config/usage-error.js';
import type { Log } from '../../log/log.js';
import { DenialLog } from './denial-log.js';
import { Issuers } from '../jwt/issuers.js';
import { fileProblems } from '../jwt/key-set.js';
import { isCertificateSubject, parsePolicy } from './parse.js';

/** A valid file. */
interface Loaded {
  readonly policy: Policy;
  readonly warnings: readonly string[];
  /** The hash of the file, as `sha256sum` prints it. */
  readonly sha256: string;
  readonly digest: string;
}

/** The access file of a node, and the access control that enforces its last valid contents. */
export class AccessFile implements PolledFiles {
  readonly control: AccessControl;
  readonly denials: DenialLog;
  readonly issuers: Issuers;
  readonly #setting: FileSetting;
  readonly #config: NodeConfig;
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
    this.#config = config;
    this.#log = log;
    this.#seen = readNow(this.#setting);
    this.#checked = this.#seen;
    const loaded = load(config, this.#seen);
    if ('problems' in loaded) throw new UsageError(`${this.#setting.name} cannot be used`, loaded.problems);
    // A reload skips this check, because a missing key file must not hold up a revocation.
    const problems = loaded.policy.issuers.flatMap(fileProblems);
    if (problems.length > 0) throw new UsageError(`${this.#setting.name} cannot be used`, problems);
    this.issuers = new Issuers(log, () => {
      this.control.recheck();
    });
    this.issuers.trust(loaded.policy.issuers);
    this.denials = new DenialLog(log);
    this.control = new AccessControl({
      policy: loaded.policy,
      jwts: this.issuers,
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
    if (this.#reloadFailing)
      return 'the access file is invalid and was not loaded, so the older roles remain in use and a restart would fail; fix the problems that the log lists';
    return this.issuers.alarm;
  }

  /** Identifies the rules in use. The file's format, order and comments do not change it. */
  get digest(): string {
    return this.#loaded.digest;
  }

  get listsSpiffeIds(): boolean {
    return listsSpiffeIds(this.#loaded.policy);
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
    if (added.length > 0) this.control.recheck();
  }

  async poll(complete = false): Promise<void> {
    const contents = await read(this.#setting);
    // Two consecutive polls must agree, so that a file that is being written causes no error.
    const stable = complete || isDeepStrictEqual(contents, this.#seen);
    this.#seen = contents;
    if (!stable || isDeepStrictEqual(contents, this.#checked)) return;
    this.#checked = contents;
    const loaded = load(this.#config, contents);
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
    this.issuers.trust(loaded.policy.issuers);
    this.control.replace(loaded.policy);
  }

  #announce(): void {
    const { policy, warnings, sha256, digest } = this.#loaded;
    const names = [...policy.roles.keys(), ...(policy.prefixRoles?.keys() ?? [])];
    this.#log.audit('access file loaded', { path: this.#setting.path, principals: names.length, sha256, digest });
    for (const warning of warnings) this.#log.warn(warning);
    if (this.#config.clientCaFile === '' && names.some(isCertificateSubject))
      this.#log.warn('the access file lists certificate subjects, but this node asks for none: set clientCaFile');
  }
}

function load(
  { accessFile: path }: NodeConfig,
  contents: FileContents,
): Loaded | { readonly problems: readonly string[] } {
  if ('error' in contents) return { problems: [`the file cannot be read: ${contents.error}`] };
  const parsed = parsePolicy(basename(path), contents.bytes);
  if ('problems' in parsed) return parsed;
  const policy = { ...parsed.policy, issuers: parsed.policy.issuers.map((issuer) => locatedIn(dirname(path), issuer)) };
  return { ...parsed, policy, sha256: hashOf(contents.bytes), digest: digestOf(policy) };
}

function locatedIn(folder: string, issuer: Issuer): Issuer {
  const paths = [issuer.jwksFile, issuer.caFile, issuer.tokenFile];
  const [jwksFile, caFile, tokenFile] = paths.map((path) => path && resolve(folder, path));
  return { ...issuer, jwksFile, caFile, tokenFile };
}

/** Members of different versions compare digests. Only granted rights count, so a new kind of role changes none. */
function digestOf(policy: Policy): string {
  const { roles, prefixRoles, tokens, issuers } = policy;
  // A node of 0.8.0 honours SPIFFE ids only with a setting, for which it adds this mark.
  const grants = new Set<string>(listsSpiffeIds(policy) ? ['spiffeIds'] : []);
  // Each member may have its own way to the keys.
  for (const { name, issuer, audience } of issuers) grants.add(JSON.stringify({ name, issuer, audience }));
  const prefixEntries = [...(prefixRoles ?? [])].map(([prefix, granted]) => [{ prefix }, granted] as const);
  const entries = [...roles, ...prefixEntries];
  // An entry without roles takes those of a prefix away. A file without prefixes keeps the digest of older versions.
  if (prefixRoles !== undefined) for (const [principal] of entries) grants.add(JSON.stringify([principal]));
  for (const [principal, granted] of entries)
    for (const [role, value] of Object.entries<boolean | readonly string[]>({ ...granted }))
      for (const scope of [value].flat()) if (scope !== false) grants.add(JSON.stringify([principal, role, scope]));
  for (const [hash, { principal, expiresAt }] of tokens) grants.add(JSON.stringify([principal, hash, expiresAt]));
  return hashOf([...grants].sort().join('')).slice(0, 16);
}

function listsSpiffeIds({ roles, prefixRoles }: Policy): boolean {
  return [...roles.keys(), ...(prefixRoles?.keys() ?? [])].some((name) => name.startsWith('spiffe://'));
}

function hashOf(data: string | Buffer): string {
  return createHash('sha256').update(data).digest('hex');
}
