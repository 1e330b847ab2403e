import { createHash } from 'node:crypto';
import { basename, dirname, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { AccessRules } from '../../../base/generated/internal.js';
import { type Issuer, type Policy, rulesOf } from '../../../core/replica/access/policy.js';
import { type FileContents, type FileSetting, type PolledFiles, read, readNow } from '../../config/polled-files.js';
import type { NodeConfig } from '../../config/types.js';
import { UsageError } from '../../config/usage-error.js';
import type { Log } from '../../log/log.js';
import { fileProblems } from '../jwt/key-set.js';
import { isCertificateSubject, parsePolicy } from './parse.js';

/** The rules travel in one message between the nodes, which takes 4 MiB. Their JSON is larger than that message. */
const MAX_RULES_BYTES = 3 * 1024 * 1024;

/** A valid file. */
interface Loaded {
  readonly policy: Policy;
  readonly warnings: readonly string[];
  /** The hash of the file, as `sha256sum` prints it. */
  readonly sha256: string;
  readonly rules: AccessRules;
}

/** The access file of a node, with its last valid contents. */
export class AccessFile implements PolledFiles {
  readonly #setting: FileSetting;
  readonly #config: NodeConfig;
  readonly #log: Log;
  /** The contents at the last poll. */
  #seen: FileContents;
  /** The contents that were last loaded or rejected. */
  #checked: FileContents;
  #loaded: Loaded;
  #reloadFailing = false;
  readonly #changed: () => void;

  /**
   * Reads `config.accessFile`. `changed` is called after each later load.
   *
   * @throws {@link UsageError} that lists the problems of the file.
   */
  constructor(config: NodeConfig, log: Log, changed: () => void) {
    this.#changed = changed;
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
    this.#loaded = loaded;
    this.#announce();
  }

  /** True while the file is invalid. Its last valid contents still count, and a restart would fail. */
  get reloadFailing(): boolean {
    return this.#reloadFailing;
  }

  get alarm(): string | undefined {
    return this.#reloadFailing
      ? 'the access file is invalid and was not loaded, so a restart would fail; fix the problems that the log lists'
      : undefined;
  }

  get policy(): Policy {
    return this.#loaded.policy;
  }

  get rules(): AccessRules {
    return this.#loaded.rules;
  }

  get listsSpiffeIds(): boolean {
    return listsSpiffeIds(this.#loaded.policy);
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
    this.#changed();
  }

  #announce(): void {
    const { policy, warnings, sha256, rules } = this.#loaded;
    const { digest } = rules;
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
  const rules = rulesOf(policy, digestOf(policy));
  const size = Buffer.byteLength(JSON.stringify(rules));
  if (size <= MAX_RULES_BYTES) return { ...parsed, policy, rules, sha256: hashOf(contents.bytes) };
  const advice = 'cover many subjects with one subjectPrefix, or many domains with one prefix';
  return { problems: [`the rules take ${size} bytes, and the limit is ${MAX_RULES_BYTES}; ${advice}`] };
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
