import { delimiter, resolve } from 'node:path';
import { Child, type ExitStatus } from '../../support/processes/child.js';
import { FOLDER } from './examples.js';

/** Folders with `buf`. The native binary comes first, because the wrapper in `.bin` starts Node for every call. */
const BUF = [`@bufbuild/buf-${process.platform}-${process.arch}/bin`, '.bin'].map((folder) =>
  resolve(FOLDER, '../node_modules', folder),
);

/** A lower bound for the duration of one step's work. */
const WORK_MS = 900;

/** The exit code and output of a worker. */
export interface Ending {
  readonly code: ExitStatus;
  readonly lines: readonly string[];
  readonly errors: string;
}

/** An example worker in its own process group, like a job in a terminal. Use with `await using`. */
export class Worker extends Child {
  constructor(command: string, environment: Readonly<Record<string, string>>) {
    super('bash', ['-c', command], {
      cwd: FOLDER,
      detached: true,
      env: { ...process.env, ...environment, PATH: [...BUF, process.env['PATH']].join(delimiter) },
    });
  }

  /** Waits until the worker has checked its lease and begun the work of `step`. Returns its token. */
  atStep(step: number): Promise<string> {
    return this.says(new RegExp(`^step ${step} under token (\\d+)\n`, 'm'));
  }

  /**
   * Pauses the worker during the second of work between its lease check and its write, and returns its token.
   * `written` counts the worker's rows. If this process was too slow to be sure that the pause fell in that window,
   * it resumes the worker and tries again in the next step.
   */
  async stopAtWork(written: () => Promise<number>): Promise<string> {
    const token = await this.atStep(1);
    const worksUntil = new Map<number, number>();
    const surelyWorks = (): boolean =>
      performance.now() < (worksUntil.get(this.stdout.match(/^step /gm)?.length ?? 0) ?? 0);
    const stopped = async (): Promise<boolean> => {
      const asked = performance.now();
      // A step begins only after the previous step's row is written.
      worksUntil.set((await written()) + 2, asked + WORK_MS);
      if (!surelyWorks()) return false;
      this.signal('SIGSTOP');
      if (surelyWorks()) return true;
      this.signal('SIGCONT');
      return false;
    };
    await this.until('a pause during the work of a step', stopped);
    return token;
  }

  /** Waits for output that matches `line`, and returns the first capture group. */
  async says(line: RegExp): Promise<string> {
    return (await this.untilOutput(line))[1] ?? '';
  }

  /** Waits until all of the worker's processes have exited. */
  async ended(): Promise<Ending> {
    const code = await this.untilExit({ limitMs: 150_000 });
    return { code, lines: this.stdout.trimEnd().split('\n'), errors: this.stderr };
  }

  /** Sends a signal to the whole process group. */
  override signal(signal: NodeJS.Signals): void {
    this.signalGroup(signal);
  }

  /** Kills only the top process and leaves its children running. */
  killAlone(): void {
    super.signal('SIGKILL');
  }
}
