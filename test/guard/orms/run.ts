/** Runs one program, and has the oracle judge each of its steps. */
import { isDeepStrictEqual } from 'node:util';
import type { ProgramDatabase } from './database.js';
import type { Interpreter } from './interpreter.js';
import { type Balances, breachOf, isOrdinary, type Past, type Result } from './oracle.js';
import type { Call, Features, Program, Step } from './program.js';

export interface Verdict {
  /** The first broken rule, with the steps that led to it. */
  readonly breach: string | undefined;
  readonly ordinaryCalls: number;
}

export class ProgramRun {
  readonly #database: ProgramDatabase;
  readonly #interpreter: Interpreter;
  readonly #program: Program;
  readonly #features: Features;
  readonly #pasts: Past[];
  readonly #log: string[] = [];
  #token = 2;
  #balances: Balances = { plain: 0, versioned: 0 };
  #ordinaryCalls = 0;

  constructor(database: ProgramDatabase, interpreter: Interpreter, program: Program, features: Features) {
    this.#database = database;
    this.#interpreter = interpreter;
    this.#program = program;
    this.#features = features;
    this.#pasts = program.sessions.map(() => ({ hasRead: false, hasCalled: false }));
  }

  get #domain(): string {
    return `account/${this.#program.seed}`;
  }

  async judge(): Promise<Verdict> {
    const { seed, isolation, sessions, steps } = this.#program;
    await this.#database.createRows(seed);
    await this.#ask({ op: 'start', id: seed, isolation, sessions });
    let rule: string | undefined;
    for (const step of steps) rule ??= await this.#perform(step);
    const breach = rule === undefined ? undefined : [`seed ${seed}: ${rule}`, ...this.#log].join('\n');
    return { breach, ordinaryCalls: this.#ordinaryCalls };
  }

  async #ask(command: object): Promise<Result> {
    const result = await this.#interpreter.ask(command);
    this.#log.push(`${JSON.stringify(command)} -> ${JSON.stringify(result)}`);
    return result;
  }

  /** Returns the rule that the step has broken, if any. */
  async #perform(step: Step): Promise<string | undefined> {
    if (step.kind === 'call') return this.#call(step);
    const expected = { ...this.#balances };
    if (step.kind === 'acquire') {
      this.#token++;
    } else if (step.kind === 'write') {
      await this.#database.write(this.#domain, this.#token, this.#program.seed, step.table);
      this.#log.push(`another writer adds 100 to ${step.table}`);
      expected[step.table] += 100;
    } else {
      await this.#ask({ op: 'read', session: step.session, table: step.table });
      this.#pasts[step.session] = { hasCalled: false, ...this.#pasts[step.session], hasRead: true };
    }
    await this.#readBalances();
    return isDeepStrictEqual(this.#balances, expected) ? undefined : 'earlier work was committed later';
  }

  async #call(call: Call): Promise<string | undefined> {
    const [session, past] = [this.#program.sessions[call.session], this.#pasts[call.session]];
    if (session === undefined || past === undefined) throw new Error(`There is no session ${call.session}.`);
    if (call.lease === 'stale') await this.#database.write(this.#domain, this.#token, this.#program.seed);
    const token = call.lease === 'stale' ? this.#token - 1 : this.#token;
    const lease = { domain: this.#domain, token, shared: call.lease === 'shared' };
    const before = this.#balances;
    const result = await this.#ask({ op: 'call', session: call.session, lease, actions: call.actions });
    const hasFailed = result.error !== undefined;
    if (hasFailed && session.timeoutMs > 0) await this.#database.settle();
    await this.#readBalances();

    const mustSucceed = isOrdinary(call, this.#program, session, past, this.#features);
    if (mustSucceed) this.#ordinaryCalls++;
    this.#pasts[call.session] = { hasRead: false, hasCalled: !hasFailed };
    const breach = breachOf(call, before, result, this.#balances);
    return breach ?? (mustSucceed && hasFailed ? 'an ordinary call failed' : undefined);
  }

  async #readBalances(): Promise<void> {
    this.#balances = await this.#database.balances(this.#program.seed);
    this.#log.push(`  the rows hold ${JSON.stringify(this.#balances)}`);
  }
}
