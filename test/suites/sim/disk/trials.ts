import { isDeepStrictEqual } from 'node:util';
import { nextInt, type Random } from '../../../../src/base/random.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { inspectDirectory, type ExpectedOwner } from '../../../../src/server/storage/directory.js';
import { openStore } from '../../../../src/server/storage/open.js';
import { DirectoryRefused } from '../../../../src/server/storage/refused.js';
import { Coverage } from '../coverage.js';
import type { Violation } from '../observation.js';
import { Scheduler } from '../scheduler.js';
import { flipByte, loseWrites, dataDirectoryOf, type DataDirectory } from './damage.js';
import { Device } from './device.js';
import { DirectoryNode } from './file-tree.js';
import { simulatedDatabases } from './sim-database.js';
import { find, simulatedFiles } from './sim-files.js';

/** The result of a trial start. */
export type TrialOutcome =
  /** The directory holds no member. The node has promised nothing from it and may bootstrap. */
  | { readonly type: 'nothing' }
  | { readonly type: 'refused'; readonly message: string }
  | { readonly type: 'found'; readonly loaded: Loaded };

/** The frequency of trials and the callbacks that check them. */
export interface TrialOptions {
  /** A separate random stream, so that trials do not change the run. */
  readonly random: Random;
  /** On average, one in this many operations is preceded by a trial. */
  readonly every: number;
  readonly coverage: Coverage;
  /** Checks the result of a start after a power loss at this moment. Returns the violation, if any. */
  readonly afterPowerLoss: (outcome: TrialOutcome) => Violation | undefined;
  readonly report: (violation: Violation) => void;
  /** Is called when a trial start throws anything other than `DirectoryRefused`. */
  readonly threw: (error: unknown) => void;
}

/** The number of damaged copies in each trial of a disk at rest. */
const DAMAGES = 3;
/** One in this many copies that lost power is also damaged. */
const DAMAGE_EVERY = 3;
/** The number of operations after a rare event that all get a trial. */
const DENSE = 12;
/** A start that needs this many steps is considered stuck. */
const MAX_STEPS = 1_000_000;

/**
 * Runs trial starts on copies of one disk. A trial checks what the next start would find if the machine lost power now,
 * or if the disk were damaged at rest. The run itself is unaffected, so it can test a crash between any two operations,
 * and every kind of damage, without losing a member.
 */
export class Trials {
  readonly #options: TrialOptions;
  readonly #expected: ExpectedOwner;
  readonly #path: string;
  readonly #root: () => DirectoryNode;
  readonly #trialDevice: Device;
  readonly #scheduler = new Scheduler();
  /** The number of coming operations that all get a trial. */
  #dense = 0;

  /** `root` returns the current tree of the disk, which has the data directory at `path`. */
  constructor(options: TrialOptions, path: string, expected: ExpectedOwner, root: () => DirectoryNode) {
    this.#options = options;
    this.#path = path;
    this.#expected = expected;
    this.#root = root;
    const { random } = options;
    const trialRuntime = { scheduler: this.#scheduler, random, coverage: new Coverage(), trace: () => undefined };
    this.#trialDevice = new Device(expected.node, trialRuntime, { syncMs: [0, 0], stepMs: [0, 0] });
  }

  /** May try a power loss just before a write completes. Everything reported as durable so far must survive it. */
  beforeWrite(): void {
    if (this.#dense === 0 && !this.#oneIn(this.#options.every)) return;
    this.#dense = Math.max(0, this.#dense - 1);
    this.#losePower(this.#root().fork()).catch(this.#options.threw);
  }

  /** May try damage. Call it before submitting a job to an idle store whose MARK is up to date. */
  atRest(): void {
    if (this.#oneIn(this.#options.every)) this.#damageAtRest(this.#root().fork()).catch(this.#options.threw);
  }

  /** Tries a power loss before each of the next operations. Call it when a rare job is submitted. */
  tryEveryOperation(operations = DENSE): void {
    this.#dense = Math.max(this.#dense, operations);
  }

  async #losePower(root: DirectoryNode): Promise<void> {
    root.losePower(this.#trialDevice);
    this.#options.coverage.count('power loss tried');
    const outcome = await this.#start(root.fork());
    const violation = this.#options.afterPowerLoss(outcome);
    if (violation !== undefined)
      this.#options.report({ ...violation, text: `if power were lost now: ${violation.text}` });
    else if (outcome.type === 'found' && this.#oneIn(DAMAGE_EVERY)) await this.#damage(root, outcome.loaded, false);
  }

  async #damageAtRest(root: DirectoryNode): Promise<void> {
    const outcome = await this.#start(root.fork());
    if (outcome.type !== 'found') return;
    for (let tried = 0; tried < DAMAGES; tried++) await this.#damage(root, outcome.loaded, true);
  }

  /**
   * Damages a copy. A start must then reject the copy or load exactly `loaded`. Writes are lost only if `markIsCurrent`
   * is true, because a start needs the MARK to detect the loss.
   */
  async #damage(root: DirectoryNode, loaded: Loaded, markIsCurrent: boolean): Promise<void> {
    const { random, coverage, report } = this.#options;
    const copy = root.fork();
    const dataDirectory = this.#dataDirectoryOf(copy);
    if (dataDirectory === undefined) return;
    const what =
      markIsCurrent && !this.#oneIn(4) ? loseWrites(dataDirectory, loaded, random) : flipByte(dataDirectory, random);
    if (what === undefined) return;
    const damaged = await this.#start(copy);
    if (damaged.type === 'refused') coverage.count('damaged copy refused');
    else if (damaged.type === 'found' && isDeepStrictEqual(damaged.loaded, loaded)) coverage.count('damage harmless');
    else report({ code: 'DAMAGE', text: `a start did not detect damage that changed the disk's contents: ${what}` });
  }

  #dataDirectoryOf(root: DirectoryNode): DataDirectory | undefined {
    const directory = find(root, this.#path);
    return directory instanceof DirectoryNode ? dataDirectoryOf(directory) : undefined;
  }

  /** Starts a process on the tree `root`. It uses only microtasks, so it ends within this turn of the event loop. */
  async #start(root: DirectoryNode): Promise<TrialOutcome> {
    let outcome: TrialOutcome | undefined;
    let thrown: unknown;
    this.#open(root).then(
      (found) => (outcome = found),
      (error: unknown) => (thrown = error),
    );
    for (let step = 0; outcome === undefined && thrown === undefined && step < MAX_STEPS; step++) {
      this.#scheduler.runNext(Infinity);
      await Promise.resolve();
    }
    if (thrown instanceof DirectoryRefused) return { type: 'refused', message: thrown.message };
    if (outcome === undefined) throw thrown instanceof Error ? thrown : new Error('a trial start did not finish');
    return outcome;
  }

  async #open(root: DirectoryNode): Promise<TrialOutcome> {
    const { process } = this.#trialDevice;
    const files = simulatedFiles(root, this.#trialDevice, process);
    const { type } = await inspectDirectory(this.#path, this.#expected, files);
    if (type !== 'member') return { type: 'nothing' };
    const ports = { files, databases: simulatedDatabases(root, process), after: () => () => undefined };
    return { type: 'found', loaded: (await openStore(this.#path, this.#expected, ports)).loaded };
  }

  #oneIn(times: number): boolean {
    return nextInt(this.#options.random, 1, times) === 1;
  }
}
