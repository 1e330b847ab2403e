import { constants } from 'node:os';
import { isatty } from 'node:tty';
import { DEFAULT_TTL_MS, MAX_TTL_MS } from '../../base/limits.js';
import type { Client } from '../../client/client.js';
import { FencepostError, NotGrantedError } from '../../client/errors.js';
import { connect } from '../../client/index.js';
import { type Lease, renewalDenialOf } from '../../client/lease/lease.js';
import { ACQUIRE_OPTIONS, type AcquireArgs, readAcquireArgs } from '../acquire-options.js';
import type { CommandSpec } from '../command.js';
import { CLUSTER_OPTIONS, JSON_OPTION, readEndpoints } from '../endpoints.js';
import { printFailure } from '../failure.js';
import type { Input } from '../input.js';
import { EXIT, type Io } from '../io.js';
import { printable } from '../printable.js';
import { inheritedDescriptors } from '../run/descriptors.js';
import { FORWARDED, Signals } from '../run/signals.js';
import { readTerminal } from '../run/terminal.js';
import { showWaiting } from '../run/waiting.js';
import { Watchdog } from '../run/watchdog.js';
import { type Outcome, supervise } from '../supervise.js';
import { NOT_GRANTED } from '../views.js';

/** The exit codes of `run` itself. They follow the conventions of `env`, `timeout` and shells. */
export const RUN_EXIT = {
  /** The lease was not granted. */
  notGranted: 123,
  /** The lease was lost, or was about to be, before the command ended. */
  lost: 124,
  /** The cluster was unreachable or returned an error. */
  failed: 125,
  notExecutable: 126,
  notFound: 127,
  /** The signal number is added to this value. */
  signalled: 128,
} as const;

/** The default of `--kill-after-ms`, as a fraction of the TTL. */
const DEFAULT_KILL_AFTER_FRACTION = 1 / 5;
/** The maximum fraction. A renewal is sent after a third of the TTL and needs time for retries. */
const MAX_KILL_AFTER_FRACTION = 1 / 3;

/** `fencepost run <domain> -- <command> [argument…]`. */
export const spec: CommandSpec = {
  operands: '<domain> -- <command> [argument…]',
  options: [
    {
      flag: 'ttl-ms',
      value: 'MS',
      about: `how long the lease lasts without a renewal (default ${DEFAULT_TTL_MS}); it is renewed until the command ends`,
    },
    ...ACQUIRE_OPTIONS,
    { flag: 'signal', value: 'NAME', about: 'signal sent to the command when the lease is lost (default SIGTERM)' },
    {
      flag: 'kill-after-ms',
      value: 'MS',
      about: 'delay between that signal and SIGKILL; at most a third of the TTL (default: a fifth of the TTL)',
    },
    ...CLUSTER_OPTIONS.filter((option) => option !== JSON_OPTION),
  ],
  notes: `The command receives the lease in FENCING_DOMAIN (with --slots, the slot's name), FENCING_TOKEN, FENCING_CLUSTER,
FENCING_ISSUER and FENCING_INCARNATION. It must pass the token to every resource that it changes. The lease is released
when the command and its descendants have exited. These signals are forwarded to them:
${FORWARDED.join(', ')}.
On Linux the command keeps the terminal and the open descriptors. Under nohup it survives a hang-up.

If renewals fail, --signal is sent --kill-after-ms before the lease's safe deadline, so that SIGKILL arrives in time.
If an operator ends the lease, the signal is sent as soon as the loss is detected.
If this process dies, even by SIGKILL, a watchdog process stops the command in the same way.
Ctrl-Z also suspends the renewals: a command that is still suspended at the deadline gets SIGKILL.`,
  exitCodes: `Exit codes: the command's own; ${RUN_EXIT.signalled}+N signal N ended the command or the wait for the lease; ${RUN_EXIT.notGranted} not granted;
${RUN_EXIT.lost} the lease was lost before the command ended; ${RUN_EXIT.failed} the cluster was unreachable or returned an error;
${RUN_EXIT.notExecutable} the command cannot be executed; ${RUN_EXIT.notFound} the command was not found; ${EXIT.usage} usage error, nothing was run.`,
  async run(input, io) {
    const options = read(input);
    const { endpoints, timeoutMs: callTimeoutMs, tls, bearer } = readEndpoints(input, io);
    input.finish('run');
    const descriptors = inheritedDescriptors();
    const terminal = readTerminal();
    const say = (text: string): void => {
      io.err(`fencepost run: ${printable(text)}`);
    };
    const client = connect({ endpoints, callTimeoutMs, tls, ...bearer, holder: options.holder });
    const signals = new Signals(terminal);
    const watchdog = new Watchdog();
    try {
      const lease = await acquire(client, options, signals, watchdog, say);
      if (typeof lease === 'number') return lease;
      const outcome = await supervise(lease, {
        ...options,
        environment: environmentOf(lease, io),
        descriptors,
        sharesGroup: terminal.sharesGroup,
        watchdog,
        say,
        forward: (send) => {
          signals.forward(send);
        },
      });
      watchdog.close();
      const denial = outcome.type === 'lost' ? renewalDenialOf(lease) : undefined;
      if (denial !== undefined) printFailure(io, false, 'run', denial);
      // A signal lets the user skip the wait for the release.
      await Promise.race([lease.release(), signals.next()]);
      return exitCodeOf(outcome, options.command, io);
    } catch (error) {
      if (error instanceof NotGrantedError) {
        const { reason, current } = error;
        io.err(`fencepost run: ${options.domain} was not granted: ${NOT_GRANTED[reason]}`);
        if (current !== undefined)
          io.err(
            `held by ${printable(current.holder)}, token ${current.token}, since ${current.grantedAt.toISOString()}`,
          );
        return RUN_EXIT.notGranted;
      }
      if (!(error instanceof FencepostError)) throw error;
      return printFailure(io, false, 'run', error) === EXIT.usage ? EXIT.usage : RUN_EXIT.failed;
    } finally {
      watchdog.close();
      await client.close();
      signals.close();
    }
  },
};

interface RunOptions extends AcquireArgs {
  readonly command: readonly string[];
  readonly ttlMs: number;
  readonly stopSignal: NodeJS.Signals;
  readonly killAfterMs: number;
}

function read(input: Input): RunOptions {
  const command = input.afterDashes();
  const args = readAcquireArgs(input);
  const ttlMs = args.ttlMs ?? DEFAULT_TTL_MS;
  if (command.length === 0) input.addProblem('the command is missing: fencepost run <domain> -- <command> [argument…]');
  if (command[0] === '') input.addProblem('the command must not be empty');
  if (process.platform === 'win32') input.addProblem('run needs process groups, which Windows does not have');
  const name = input.text('signal') ?? 'SIGTERM';
  if (!isSignal(name)) input.addProblem(`--signal must be a signal name such as SIGTERM, not ${JSON.stringify(name)}`);
  const killAfterMs = input.integer('kill-after-ms', 0, MAX_TTL_MS) ?? Math.floor(ttlMs * DEFAULT_KILL_AFTER_FRACTION);
  const most = Math.floor(ttlMs * MAX_KILL_AFTER_FRACTION);
  if (killAfterMs > most)
    input.addProblem(
      `--kill-after-ms must be at most a third of the TTL (${most}), not ${killAfterMs}; lower it or raise --ttl-ms`,
    );
  return { ...args, command, ttlMs, stopSignal: name as NodeJS.Signals, killAfterMs };
}

/** Returns an exit code if a signal interrupted the wait, or if the watchdog did not start. */
async function acquire(
  client: Client,
  options: RunOptions,
  signals: Signals,
  watchdog: Watchdog,
  say: (text: string) => void,
): Promise<Lease | number> {
  const { domain, ttlMs, waitMs, slots, coolDownMs, metadata } = options;
  const interrupted = new AbortController();
  const waiting = new AbortController();
  signals.interrupt(() => {
    interrupted.abort();
  });
  try {
    const problem = await watchdog.started;
    if (problem !== undefined && !interrupted.signal.aborted) {
      say(`The watchdog process did not start (${problem}), so the command was not run.`);
      return RUN_EXIT.failed;
    }
    if (waitMs > 0 && isatty(2))
      showWaiting(client, options, say, waiting.signal).catch((error: unknown) => {
        say(`The queue cannot be shown: ${String(error)}`);
      });
    return await client.acquire(domain, {
      ttlMs,
      waitMs,
      slots,
      coolDownMs,
      minHoldMs: options.minHoldMs ?? 0,
      metadata: Object.fromEntries(metadata),
      signal: interrupted.signal,
    });
  } catch (error) {
    if (interrupted.signal.aborted) return RUN_EXIT.signalled + constants.signals[signals.last];
    throw error;
  } finally {
    waiting.abort();
  }
}

function environmentOf(lease: Lease, io: Io): NodeJS.ProcessEnv {
  return {
    ...io.environment,
    FENCING_DOMAIN: lease.domain,
    FENCING_TOKEN: String(lease.token),
    FENCING_CLUSTER: lease.cluster,
    FENCING_ISSUER: lease.issuer,
    FENCING_INCARNATION: lease.incarnation,
  };
}

function exitCodeOf(outcome: Outcome, command: readonly string[], io: Io): number {
  switch (outcome.type) {
    case 'exited':
      return outcome.code;
    case 'signalled':
      return RUN_EXIT.signalled + constants.signals[outcome.signal];
    case 'lost':
      return RUN_EXIT.lost;
    case 'notStarted': {
      const missing = outcome.error.code === 'ENOENT';
      const why = missing ? 'was not found' : `cannot be executed: ${outcome.error.message}`;
      io.err(printable(`fencepost run: ${command[0] ?? ''} ${why}`));
      return missing ? RUN_EXIT.notFound : RUN_EXIT.notExecutable;
    }
  }
}

function isSignal(name: string): name is NodeJS.Signals {
  return Object.hasOwn(constants.signals, name);
}
