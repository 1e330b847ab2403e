/** The client, the signals and the watchdog of a process that holds leases: `run`, `lock`, `elect` or `schedule run`. */
import { once } from 'node:events';
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import type { WorkEnd } from '../../base/work-outcome.js';
import type { Client } from '../../client/client.js';
import { FencepostError, type LeaseLostError, NotGrantedError, READER_RULES } from '../../client/errors.js';
import { giveUp, type Lease, releaseRefOf, renewalDenialOf, setWorkEnd } from '../../client/lease/lease.js';
import { ResourceError } from '../admin/resource-error.js';
import { leaseVariables } from '../admin/postgres/lease-option.js';
import { connectClient } from '../connection/connect-client.js';
import type { ConnectionSettings } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import type { AcquireArgs } from '../leases/acquire-options.js';
import { NOT_GRANTED } from '../leases/views.js';
import { printFailure } from '../output/failure.js';
import { printable } from '../output/printable.js';
import { inheritedDescriptors } from '../supervise/descriptors.js';
import { findProgramError } from '../supervise/find-program.js';
import { asksToReload, Signals } from '../supervise/signals.js';
import { type Outcome, supervise } from '../supervise/supervise.js';
import { readTerminal, type Terminal } from '../supervise/terminal.js';
import { Watchdog } from '../../base/os/watchdog/watchdog.js';
import { FencedDatabase } from './fence.js';
import { type Job, RUN_EXIT } from './job.js';
import { warnOfExpiry } from './token-expiry.js';
import { showWaiting } from './waiting.js';

/** The settings of a session. */
export interface SessionOptions {
  /** The name of the `fencepost` command, for messages. */
  readonly name: string;
  readonly connection: ConnectionSettings;
  readonly holder: string;
  readonly json: boolean;
  /** Whether the session will run a command. */
  readonly hasJob: boolean;
  /** Whether the process is a replica of a schedule. Its command then finishes after the first SIGINT or SIGTERM. */
  readonly isScheduled?: boolean;
}

/** How the work under one lease ended. */
export interface Ending {
  /** The exit code that reports it. */
  readonly code: number;
  /** Whether the lease was lost. `code` cannot tell, because a command may exit with any code. */
  readonly lost: boolean;
}

/** Runs a job once under `lease`. The command also gets `variables` in its environment. */
export type PreparedJob = (lease: Lease, variables?: Readonly<Record<string, string>>) => Promise<Ending>;

/** What one start of a command needs. */
interface Start {
  readonly job: Job;
  readonly watchdog: Watchdog;
  readonly args: AcquireArgs;
  readonly variables: Readonly<Record<string, string>>;
}

/** One process's use of a cluster. It holds one lease at a time. */
export class Session {
  readonly client: Client;
  // This field comes first, because a connection or a child process would add descriptors.
  readonly #descriptors = inheritedDescriptors();
  readonly #terminal: Terminal;
  readonly #interrupted = new AbortController();
  /** Stops the command of a schedule. */
  readonly #cancel = new AbortController();
  readonly #options: SessionOptions;
  readonly #io: Io;
  readonly #signals: Signals;
  #watchdog: Watchdog | undefined;
  #hasPrepared = false;
  /** Whether the check of the tables has failed after any command under `--fence`. */
  #hasFailedReview = Promise.resolve(false);

  /** Calls `work`, prints the cluster's errors, and releases all resources. Returns the exit code. */
  static async use(options: SessionOptions, io: Io, work: (session: Session) => Promise<number>): Promise<number> {
    const session = new Session(options, io);
    const stopChecks = warnOfExpiry(options.connection.bearer, session.say);
    try {
      const code = await work(session);
      // The command's own failure says more.
      if ((await session.#hasFailedReview) && code === 0) return RUN_EXIT.failed;
      if (session.interrupted.aborted && code === session.interruptedCode)
        session.#signals.raiseAtExit(session.#signals.last);
      return code;
    } catch (error) {
      if (!(error instanceof FencepostError)) throw error;
      return session.#report(error);
    } finally {
      stopChecks();
      session.#watchdog?.close();
      await session.client.close();
      session.#signals.close();
    }
  }

  private constructor(options: SessionOptions, io: Io) {
    this.#options = options;
    this.#io = io;
    const terminal = readTerminal();
    // In a shared group, Ctrl-C would reach a command that may finish.
    this.#terminal = options.isScheduled === true ? { ...terminal, sharesGroup: false } : terminal;
    // The first watchdog's process starts while this one loads gRPC.
    this.#watchdog = options.hasJob ? new Watchdog(options.name) : undefined;
    try {
      this.client = connectClient(options.connection, options.holder, (text) => {
        io.err(text);
      });
    } catch (error) {
      this.#watchdog?.close();
      throw error;
    }
    this.#signals = new Signals(this.#terminal);
    this.onSignal();
  }

  /** Aborts at the first signal that is not forwarded to a command. */
  get interrupted(): AbortSignal {
    return this.#interrupted.signal;
  }

  /** The exit code after a signal has ended the wait for a lease. */
  get interruptedCode(): number {
    return RUN_EXIT.signalled + constants.signals[this.#signals.last];
  }

  /** Whether this process was interrupted, or got a signal that asks it to stop while a command ran. */
  get askedToStop(): boolean {
    return this.interrupted.aborted || this.#signals.askedToStop;
  }

  /** Whether a second signal has stopped the command of a schedule. */
  get hasStoppedCommand(): boolean {
    return this.#cancel.signal.aborted;
  }

  /** Prints a line on standard error. */
  readonly say = (text: string): void => {
    this.#io.err(`fencepost ${this.#options.name}: ${printable(text)}`);
  };

  /**
   * Stops forwarding signals. From now on, a signal interrupts the session. Any but the process's first also calls `skip`.
   * The first may be the Ctrl-C that has just ended the command, because Node can report that exit before the signal.
   */
  onSignal(skip?: () => void): void {
    this.#signals.interrupt((signal) => {
      if (this.#options.isScheduled === true && asksToReload(signal, this.#terminal)) return;
      this.#interrupted.abort();
      if (this.#signals.repeated) skip?.();
    });
  }

  /** Shows the holder and the queue position on a terminal, until `signal` aborts. */
  showQueue(domain: string, signal: AbortSignal): void {
    if (!isatty(2)) return;
    showWaiting(this.client, { domain, holder: this.#options.holder }, this.say, signal).catch((error: unknown) => {
      this.say(`The queue cannot be shown: ${String(error)}`);
    });
  }

  /**
   * Prepares one run of `job`, before the lease is requested. Returns the function that runs it under that lease, or an
   * exit code if the job cannot run. Each run has its own watchdog, because a watchdog keeps its last orders.
   */
  async prepare(job: Job, args: AcquireArgs): Promise<PreparedJob | number> {
    const { isScheduled = false } = this.#options;
    // A replica outlasts a later problem, which fails only the attempt and so shows as the schedule's last error.
    const skipsChecks = isScheduled && this.#hasPrepared;
    const unusedWatchdog = this.#hasPrepared ? undefined : this.#watchdog;
    this.#hasPrepared = true;
    // A grant that is wasted on a missing program would use up a minimum hold, or create a schedule.
    if (!skipsChecks && (isScheduled || (args.minHoldMs ?? 0) > 0)) {
      const error = findProgramError(job.command[0] ?? '', this.#io.environment['PATH']);
      if (error !== undefined) return this.#exitCodeOf({ type: 'notStarted', error }, job);
    }
    const watchdog = unusedWatchdog ?? new Watchdog(this.#options.name);
    this.#watchdog = watchdog;
    const problem = await watchdog.started;
    if (this.interrupted.aborted) return this.interruptedCode;
    if (problem !== undefined) {
      this.say(`The watchdog process did not start (${problem}), so the command was not run.`);
      return RUN_EXIT.failed;
    }
    const run: PreparedJob = (lease, variables = {}) => this.#run(lease, { job, watchdog, args, variables });
    if (job.fence === undefined) return run;

    const database = new FencedDatabase(job.fence, this.#options.connection.timeoutMs, this.#io);
    try {
      // The domain of a slot is known only once it is granted.
      if (!skipsChecks) await database.check(args.slots === 1 ? args.domain : undefined, this.interrupted);
    } catch (error) {
      return this.#reportDatabase(error);
    }
    return async (lease, variables) => {
      const failure = await this.#raiseFence(database, lease);
      if (failure === undefined) {
        const ending = await run(lease, variables);
        this.#review(database, lease);
        return ending;
      }
      watchdog.close();
      setWorkEnd(lease, { outcome: failure.code === RUN_EXIT.failed ? 'failed' : 'abandoned' });
      return failure;
    };
  }

  /** Returns undefined if the command may start. */
  async #raiseFence(database: FencedDatabase, lease: Lease): Promise<Ending | undefined> {
    try {
      const warnings = await database.raise(lease, AbortSignal.any([this.interrupted, lease.signal]));
      warnings.forEach(this.say);
      return undefined;
    } catch (error) {
      if (this.interrupted.aborted || !(await this.#hasEnded(lease)))
        return { code: this.#reportDatabase(error), lost: false };
      this.say('The lease was lost before the command could start.');
      return { code: RUN_EXIT.lost, lost: true };
    }
  }

  /** Only the exit waits for the check, so that a slow database cannot delay the release. A signal ends it. */
  #review(database: FencedDatabase, lease: Lease): void {
    const earlier = this.#hasFailedReview;
    this.#hasFailedReview = database.review(lease, this.interrupted).then(async ({ messages, hasFailed }) => {
      messages.forEach(this.say);
      return (await earlier) || hasFailed;
    });
  }

  /** The database can know of a successor before the next renewal does. */
  async #hasEnded(lease: Lease): Promise<boolean> {
    if (lease.state === 'lost') return true;
    const state = await this.client.verify(lease.domain, lease.token).catch(() => undefined);
    return state?.current === false;
  }

  #reportDatabase(error: unknown): number {
    if (!(error instanceof ResourceError)) throw error;
    if (this.interrupted.aborted) return this.interruptedCode;
    printFailure(this.#io, false, this.#options.name, error);
    this.say('The command was not run.');
    return RUN_EXIT.failed;
  }

  /** Waits for a signal or for the loss of `lease`, and reports a loss. */
  async hold(lease: Lease): Promise<Ending> {
    const ends = [lease.signal, this.interrupted];
    if (!ends.some(({ aborted }) => aborted)) await Promise.race(ends.map((signal) => once(signal, 'abort')));
    // Reading the state detects a deadline that passed while this process was suspended.
    if (lease.state !== 'lost') return { code: EXIT.ok, lost: false };
    printFailure(this.#io, this.#options.json, this.#options.name, lease.signal.reason as LeaseLostError);
    return { code: RUN_EXIT.lost, lost: true };
  }

  async #run(lease: Lease, { job, watchdog, args, variables }: Start): Promise<Ending> {
    const { coolDownMs, crashGraceMs = 0 } = args;
    const { domain, token } = releaseRefOf(lease);
    const words = ['release', '--outcome', 'abandoned', ...this.#options.connection.flags, '--', domain, String(token)];
    const outcome = await supervise(lease, {
      ...job,
      environment: { ...environmentOf(lease, job, this.#io), ...variables },
      descriptors: this.#descriptors,
      sharesGroup: this.#terminal.sharesGroup,
      watchdog,
      crashGraceMs,
      // Only an expiry starts a cool-down.
      release: coolDownMs === 0 ? { words, cwd: this.#io.folder } : undefined,
      say: this.say,
      cancel: this.#cancel.signal,
      forward: (send) => {
        this.#signals.forward((signal) => {
          const endsReplica = this.#options.isScheduled === true && (signal === 'SIGINT' || signal === 'SIGTERM');
          if (endsReplica) this.#endReplica();
          else send(signal);
        });
      },
    });
    watchdog.close();
    if (outcome.type === 'timedOut' && coolDownMs > 0) giveUp(lease);
    const lost = outcome.type === 'lost';
    const denial = lost ? renewalDenialOf(lease) : undefined;
    if (denial !== undefined) printFailure(this.#io, false, this.#options.name, denial);
    const code = this.#exitCodeOf(outcome, job);
    setWorkEnd(lease, workEndOf(outcome, code));
    return { code, lost };
  }

  /** The first call lets the running command finish, and the second stops it. */
  #endReplica(): void {
    if (this.interrupted.aborted) this.#cancel.abort();
    else {
      this.#interrupted.abort();
      this.say('Waiting for the program to finish. A second signal stops it, and the run is then repeated.');
    }
  }

  #exitCodeOf(outcome: Outcome, { command }: Job): number {
    switch (outcome.type) {
      case 'exited':
        return outcome.code;
      case 'signalled':
        // A replica does not end with its command.
        if (this.#options.isScheduled !== true) this.#signals.raiseAtExit(outcome.signal);
        return RUN_EXIT.signalled + constants.signals[outcome.signal];
      case 'lost':
      case 'timedOut':
        return RUN_EXIT.lost;
      case 'cancelled':
        return this.interruptedCode;
      case 'notStarted': {
        const missing = outcome.error.code === 'ENOENT';
        this.say(`${command[0] ?? ''} ${missing ? 'was not found' : `cannot be executed: ${outcome.error.message}`}`);
        return missing ? RUN_EXIT.notFound : RUN_EXIT.notExecutable;
      }
    }
  }

  #report(error: FencepostError): number {
    const { json, name } = this.#options;
    if (!(error instanceof NotGrantedError))
      return printFailure(this.#io, json, name, error) === EXIT.usage ? EXIT.usage : RUN_EXIT.failed;
    if (json) printFailure(this.#io, json, name, error);
    else {
      const { domain, reason, current } = error;
      this.say(`${domain} was not granted: ${NOT_GRANTED[reason]}`);
      if (current !== undefined)
        this.#io.err(
          `held by ${printable(current.holder)}, token ${current.token}, since ${current.grantedAt.toISOString()}`,
        );
      if (current?.shared === true) this.#io.err(READER_RULES);
      if (current?.lifelineNote !== undefined) this.#io.err(printable(current.lifelineNote));
    }
    return RUN_EXIT.notGranted;
  }
}

/** Returns undefined for a success. */
function workEndOf(outcome: Outcome, exitCode: number): WorkEnd | undefined {
  switch (outcome.type) {
    case 'exited':
    case 'notStarted':
      return exitCode === 0 ? undefined : { outcome: 'failed', exitCode };
    case 'signalled':
      return { outcome: 'failed', signal: outcome.signal };
    case 'timedOut':
      return { outcome: 'time_limit' };
    case 'lost':
    case 'cancelled':
      return { outcome: 'abandoned' };
  }
}

function environmentOf(lease: Lease, job: Job, io: Io): NodeJS.ProcessEnv {
  return {
    ...io.environment,
    ...(job.fence === undefined ? {} : leaseVariables(lease, io.environment)),
    FENCING_DOMAIN: lease.domain,
    FENCING_TOKEN: String(lease.token),
    FENCING_CLUSTER: lease.cluster,
    FENCING_ISSUER: lease.issuer,
    FENCING_INCARNATION: lease.incarnation,
  };
}
