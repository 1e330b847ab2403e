/** Parsing and validation of a command's arguments. */
import { distance } from 'fastest-levenshtein';
import { domainProblem, ENCODE_HINT, leasedDomainProblem } from '../../base/domain.js';
import { type Domain, isNodeId, type NodeId, parseRequestId, type RequestId } from '../../base/ids.js';
import { MAX_NOTE_BYTES } from '../../base/limits.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { encodeDomain } from '../../client/encode-domain.js';
import { UsageError } from '../../server/config/usage-error.js';
import { durationFlagOf, inMilliseconds } from './durations.js';

/** The arguments after the command's name. */
export interface RawArgs {
  /** Operands, and flags that the command does not know. */
  readonly rest: readonly string[];
  /** Whether the command line has `--`. */
  readonly dashes: boolean;
  /** How many items at the end of `rest` follow `--`. They are operands even if they look like flags. */
  readonly literal: number;
  /** The flag values, keyed by name without dashes. A flag that was given without a value is `true`. */
  readonly options: Readonly<Record<string, unknown>>;
  /** The flags that were given more than once, without dashes. */
  readonly repeated: readonly string[];
}

/** The short flags of flock and etcdctl, each with our flag for the same purpose and a hint. */
const HABITS: Readonly<Record<string, readonly [flag: string, hint: string]>> = {
  '-n': ['wait-ms', 'to fail at once, use --wait 0s'],
  '-w': ['wait-ms', 'to limit the wait, use --wait 30s; for JSON, use --json'],
  '-c': ['kill-after-ms', "to run a shell command, use -- sh -c '…'"],
  '-q': ['token-only', 'to print only the token, use --token-only'],
};

/**
 * Reads a command's arguments and collects every problem, where the argument parser would stop at the first. A command
 * reads its operands and flags in turn and then calls `finish`, which throws if there was a problem. Until then, an
 * invalid argument yields a placeholder value.
 */
export class Input {
  /** Whether the command line has `--`, even with nothing after it. */
  readonly hasDashes: boolean;
  /** All operands, as they were typed. */
  readonly typedOperands: readonly string[];
  /** The flags that were given more than once, without dashes. Unless a flag is repeatable, its last value counts. */
  readonly repeatedFlags: readonly string[];
  readonly #command: string;
  readonly #operands: string[] = [];
  /** How many of the last operands follow `--`. */
  readonly #literal: number;
  readonly #options: Readonly<Record<string, unknown>>;
  readonly #problems: string[] = [];

  constructor(command: string, words: RawArgs) {
    this.#command = command;
    this.#options = inMilliseconds(words.options, this.#problems);
    this.hasDashes = words.dashes;
    this.repeatedFlags = words.repeated;
    this.#literal = words.literal;
    const flags = words.rest.length - words.literal;
    words.rest.forEach((word, at) => {
      if (at < flags && word.startsWith('-') && word !== '-') this.#problems.push(this.#unknownFlag(word));
      else this.#operands.push(word);
    });
    this.typedOperands = [...this.#operands];
  }

  /** The problems so far. `start` reports them together with those of the configuration. */
  get problems(): readonly string[] {
    return this.#problems;
  }

  /** Records a problem that the command found itself. */
  addProblem(text: string): void {
    this.#problems.push(text);
  }

  /** Throws a usage error if there was any problem, including an unread operand. */
  finish(): void {
    this.rejectExtraOperands();
    if (this.#problems.length > 0)
      throw new UsageError(`Invalid arguments (see fencepost ${this.#command} --help)`, this.#problems);
  }

  /** Reports unread operands, unless there is a problem already: they may be the values of unknown flags. */
  rejectExtraOperands(): void {
    if (this.#problems.length > 0) return;
    for (const word of this.#operands.splice(0)) this.#problems.push(`unexpected argument ${JSON.stringify(word)}`);
  }

  /** The next operand, or undefined. */
  optionalOperand(): string | undefined {
    return this.#operands.shift();
  }

  /** The next operand. Records a problem if there is none. */
  operand(name: string): string {
    const word = this.#operands.shift();
    if (word === undefined) this.#problems.push(`${name} is missing`);
    return word ?? '';
  }

  /** The next operand as a subcommand. `flags` lists the flags that apply to only some subcommands. */
  subcommand<Name extends string>(
    names: readonly Name[],
    flags: Readonly<Record<string, readonly Name[]>>,
  ): Name | undefined {
    const word = this.operand(`the subcommand (${names.join(', ')})`);
    const name = names.find((each) => each === word);
    if (name === undefined && word !== '') {
      // The word may be the value of an unknown flag, such as `--password`.
      const typed = this.problems.length === 0 ? `, not ${JSON.stringify(word)}` : '';
      this.addProblem(`the subcommand must be one of ${names.join(', ')}${typed}`);
    }
    if (name !== undefined)
      for (const [flag, owners] of Object.entries(flags))
        if (this.has(flag) && !owners.includes(name))
          this.addProblem(`${this.asTyped(flag)} applies only to ${owners.join(', ')}`);
    return name;
  }

  /** Takes all operands after `--`, if any. Call this before reading the other operands. */
  afterDashes(): readonly string[] {
    return this.#literal === 0 ? [] : this.#operands.splice(-this.#literal);
  }

  /** The next operand as a domain to acquire. */
  domain(): Domain {
    return this.#domain(domainProblem);
  }

  /** The next operand as the domain of a lease, which may also be a slot such as `gpu#0`. */
  leasedDomain(): Domain {
    return this.#domain(leasedDomainProblem);
  }

  /** Like {@link leasedDomain}, if there is another operand. */
  optionalLeasedDomain(): Domain | undefined {
    return this.#operands.length === 0 ? undefined : this.leasedDomain();
  }

  /** The next operand as a token. */
  token(): Revision {
    return this.#revision('the token', this.operand('the token'));
  }

  /** The next operand, if there is one, as the name of a node. */
  optionalNode(): NodeId | undefined {
    const text = this.optionalOperand();
    if (text === undefined || isNodeId(text)) return text;
    this.#problems.push(`node ${JSON.stringify(text)} must be 1–63 characters of [A-Za-z0-9._-]`);
    return undefined;
  }

  /** The next operand as the name of a node. */
  node(): NodeId {
    if (this.#operands.length === 0) this.#problems.push('the node is missing');
    return this.optionalNode() ?? ('' as NodeId);
  }

  /** Whether the flag was given. */
  has(flag: string): boolean {
    return this.#options[flag] !== undefined;
  }

  /** The flag with its dashes, for a message. A duration has two spellings, and this is the one that was given. */
  asTyped(flag: string): string {
    const withUnit = durationFlagOf(flag);
    return `--${withUnit !== undefined && this.has(withUnit) ? withUnit : flag}`;
  }

  /** The value of a flag, or `true` if it was given without one. Unlike `text`, this records no problem. */
  value(flag: string): string | true | undefined {
    const value = this.#options[flag];
    return typeof value === 'string' || value === true ? value : undefined;
  }

  /** The value of a flag. */
  text(flag: string): string | undefined {
    const value = this.value(flag);
    if (value !== true) return value;
    this.#problems.push(`--${flag} needs a value`);
    return undefined;
  }

  /** The values of a flag that may be repeated. */
  texts(flag: string): readonly string[] {
    const value = this.#options[flag];
    if (value === true) this.#problems.push(`--${flag} needs a value`);
    return Array.isArray(value) ? value.filter((one) => typeof one === 'string') : [];
  }

  /** The value of a flag as a whole number from `low` to `high`. `lowText` describes a minimum that the cluster sets. */
  integer(flag: string, low: number, high: number, lowText?: string): number | undefined {
    const text = this.text(flag);
    if (text === undefined) return undefined;
    const value = /^\d{1,15}$/.test(text) ? Number(text) : NaN;
    if (value >= low && value <= high) return value;
    const short = durationFlagOf(flag);
    const duration = short === undefined ? undefined : this.value(short);
    this.#problems.push(
      duration === undefined
        ? `--${flag} must be a whole number from ${lowText ?? low} to ${high}, not ${JSON.stringify(text)}`
        : `--${short ?? flag} must be from ${lowText ?? `${low} ms`} to ${high} ms, not ${JSON.stringify(duration)}`,
    );
    return undefined;
  }

  /** The value of a flag as a revision. */
  revision(flag: string): Revision | undefined {
    const text = this.text(flag);
    return text === undefined ? undefined : this.#revision(`--${flag}`, text);
  }

  /** The value of a flag as a UUID. */
  requestId(flag: string): RequestId | undefined {
    const text = this.text(flag);
    if (text === undefined) return undefined;
    const id = parseRequestId(text);
    if (id === undefined) this.#problems.push(`--${flag} must be a UUID, not ${JSON.stringify(text)}`);
    return id;
  }

  /** The value of the required `--note`: the reason for an operator's intervention. */
  note(): string {
    if (!this.has('note')) this.#problems.push('--note is missing: give a reason');
    const note = this.text('note');
    if (note === undefined) return '';
    const bytes = Buffer.byteLength(note);
    if (note.trim() === '' || bytes > MAX_NOTE_BYTES)
      this.#problems.push(`--note must give a reason in 1 to ${MAX_NOTE_BYTES} bytes; this one has ${bytes}`);
    return note;
  }

  #domain(problemOf: (text: string) => string | undefined): Domain {
    const text = this.operand('the domain');
    if (this.has('encode') && text !== '') return encodeDomain(text) as Domain;
    const problem = text === '' ? undefined : problemOf(text);
    if (problem !== undefined) this.#problems.push(`domain ${JSON.stringify(text)} ${problem} (${ENCODE_HINT})`);
    return text as Domain;
  }

  /** Reports an unknown flag. Omits an attached value, as in `--password=x` or `-px`, which may be a secret. */
  #unknownFlag(word: string): string {
    const suggestion = this.#suggestion(word);
    const name = word.startsWith('--') || suggestion !== '' ? word.replace(/=.*/s, '') : word.slice(0, 2);
    const [flag = '', hint = ''] = HABITS[name] ?? [];
    return `there is no flag ${name}${flag in this.#options ? `; ${hint}` : suggestion}`;
  }

  /** Suggests a flag that is at most two edits away. */
  #suggestion(word: string): string {
    const typed = word.replace(/^-+/, '').split('=')[0] ?? '';
    const near = Object.keys(this.#options).find((flag) => distance(typed, flag) <= 2);
    return near === undefined ? '' : `; did you mean --${near}?`;
  }

  #revision(name: string, text: string): Revision {
    if (text === '') return ZERO_REVISION;
    const value = /^[1-9]\d{0,15}$/.test(text) ? Number(text) : NaN;
    if (Number.isSafeInteger(value)) return value as Revision;
    this.#problems.push(`${name} must be a positive number of at most 16 digits, not ${JSON.stringify(text)}`);
    return ZERO_REVISION;
  }
}
