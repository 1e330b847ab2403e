import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { Gate } from '../../server/access/gate.js';
import type { Policy } from '../../server/access/policy.js';
import type { NodeConfig } from '../config/types.js';
import type { Log } from '../log.js';
import { type FileContents, type FileSetting, read, readNow } from '../polled-files.js';
import { UsageError } from '../usage-error.js';
import { DenialLog } from './denial-log.js';
import { parsePolicy } from './parse.js';

/** A valid file. `sha256` is the digest of its text, with which an operator compares the files of the members. */
interface Loaded {
  readonly policy: Policy;
  readonly sha256: string;
}

/** The access file of a node, and the gate that enforces its last valid contents. */
export class AccessFile {
  readonly gate: Gate;
  readonly denials: DenialLog;
  readonly #setting: FileSetting;
  readonly #seesSubjects: boolean;
  readonly #log: Log;
  /** The contents at the last poll. */
  #seen: FileContents;
  /** The contents that were last loaded or rejected. */
  #checked: FileContents;
  #reloadFailing = false;

  /** Reads `config.accessFile`. @throws {@link UsageError} that lists the problems of the file. */
  constructor(config: NodeConfig, log: Log) {
    this.#setting = { name: `accessFile (${config.accessFile})`, path: config.accessFile };
    this.#seesSubjects = config.clientCaFile !== '';
    this.#log = log;
    this.#seen = readNow(this.#setting);
    this.#checked = this.#seen;
    const loaded = load(this.#seen);
    if ('problems' in loaded) throw new UsageError(`${this.#setting.name} cannot be used`, loaded.problems);
    this.denials = new DenialLog(log);
    this.gate = new Gate({
      policy: loaded.policy,
      encrypted: config.clientCertFile !== '',
      denied: (denial) => {
        this.denials.add(denial);
      },
    });
    this.#announce(loaded);
  }

  /** True while the file is invalid. Its older contents remain in use, and a restart would fail. */
  get reloadFailing(): boolean {
    return this.#reloadFailing;
  }

  /** Reads the file once, and loads it if it is new, stable and valid. */
  async poll(): Promise<void> {
    const contents = await read(this.#setting);
    // Two consecutive polls must agree, so that a file that is being written causes no error.
    const stable = isDeepStrictEqual(contents, this.#seen);
    this.#seen = contents;
    if (!stable || isDeepStrictEqual(contents, this.#checked)) return;
    this.#checked = contents;
    const loaded = load(contents);
    this.#reloadFailing = 'problems' in loaded;
    if ('problems' in loaded) {
      this.#log.error('the access file cannot be used; its last valid contents remain in use', {
        path: this.#setting.path,
        faults: loaded.problems.join('; '),
      });
      return;
    }
    this.#announce(loaded);
    // The denials that this change causes get their own lines, even if the same clients were denied a moment ago.
    this.denials.endInterval();
    this.gate.replace(loaded.policy);
  }

  #announce({ policy, sha256 }: Loaded): void {
    this.#log.audit('access file loaded', { path: this.#setting.path, principals: policy.roles.size, sha256 });
    if (!this.#seesSubjects && [...policy.roles.keys()].some((name) => name.includes('=')))
      this.#log.warn('the access file lists certificate subjects, but this node asks for none: set clientCaFile');
  }
}

function load(contents: FileContents): Loaded | { readonly problems: readonly string[] } {
  if ('error' in contents) return { problems: [`the file cannot be read: ${contents.error}`] };
  const policy = parsePolicy(contents.text);
  return 'problems' in policy ? policy : { policy, sha256: createHash('sha256').update(contents.text).digest('hex') };
}
