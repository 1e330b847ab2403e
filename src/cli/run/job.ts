/** The command that `run`, `lock` or `elect` supervises, the flags that say how to stop it, and the exit codes. */
import { constants } from 'node:os';
import { MAX_CRASH_GRACE_MS, MIN_CRASH_GRACE_MS } from '../../base/lifeline.js';
import { DEFAULT_TTL_MS, MAX_TTL_MS } from '../../base/limits.js';
import { isLibpqAddress } from '../admin/postgres/libpq/address.js';
import type { OptionSpec } from '../arguments/command.js';
import { withoutDriverName } from '../arguments/database-address.js';
import type { Input } from '../arguments/input.js';
import { type AcquireArgs, readAcquireArgs } from '../leases/acquire-options.js';

/** The default of `--kill-after-ms`, as a fraction of the TTL. */
const DEFAULT_KILL_AFTER_FRACTION = 1 / 5;
/** The maximum fraction. A renewal is sent after a third of the TTL and needs time for retries. */
const MAX_KILL_AFTER_FRACTION = 1 / 3;
/** A timer of Node.js cannot be much longer. */
const MAX_TIME_LIMIT_MS = 24 * 86_400_000;

/** The flags of a lease that this process renews. */
export const HOLD_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'ttl-ms',
    value: 'MS',
    about: `how long the lease lasts without a renewal (default ${DEFAULT_TTL_MS / 1_000}s); the lease is renewed automatically`,
  },
  {
    flag: 'crash-grace-ms',
    value: 'MS',
    about:
      'if this process dies, let a successor take the lease after this long (1s to 10m) instead of after the TTL; use it only with a guard, because a broken connection can look like a crash (default: off)',
  },
];

/** Reads the arguments of an acquire, and {@link HOLD_OPTIONS}. */
export function readHoldArgs(input: Input): AcquireArgs {
  const args = readAcquireArgs(input);
  const crashGraceMs = input.integer('crash-grace-ms', 0, MAX_CRASH_GRACE_MS) ?? 0;
  if (crashGraceMs > 0 && crashGraceMs < MIN_CRASH_GRACE_MS)
    input.addProblem(
      `${input.asTyped('crash-grace-ms')} must be at least ${MIN_CRASH_GRACE_MS} ms, or 0 ms for off, not ${crashGraceMs} ms`,
    );
  return { ...args, crashGraceMs };
}

/** The flags that need a command. */
export const JOB_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'fence',
    value: 'URL',
    about: "raise the fence in this PostgreSQL database, and pass the token to the command's database connections",
  },
  {
    flag: 'fence-observe',
    about: 'with --fence: run although the tables are only in observe mode, and reject no write',
  },
  { flag: 'signal', value: 'NAME', about: 'signal sent to the command when the lease is lost (default SIGTERM)' },
  {
    flag: 'kill-after-ms',
    value: 'MS',
    about: 'delay between --signal and SIGKILL; at most a third of the TTL (default: a fifth of the TTL)',
  },
  {
    flag: 'time-limit-ms',
    value: 'MS',
    about:
      'stop the command after this long, with --signal and then SIGKILL, and exit with 124; the lease is then released, but a lease with a cool-down is left to expire (default: no limit)',
  },
];

/** The database that checks the lease of a command's connections. */
export interface Fence {
  readonly address: string;
  /** Whether a table in observe mode is enough. */
  readonly mayObserve: boolean;
}

/** A command and the way to stop it. */
export interface Job {
  readonly command: readonly string[];
  readonly stopSignal: NodeJS.Signals;
  readonly killAfterMs: number;
  readonly timeLimitMs: number | undefined;
  readonly fence: Fence | undefined;
}

/** Reads {@link JOB_OPTIONS} for `command`, which runs under a lease of `ttlMs`. */
export function readJob(input: Input, command: readonly string[], ttlMs = DEFAULT_TTL_MS): Job {
  if (command[0] === '') input.addProblem('the command must not be empty');
  if (process.platform === 'win32')
    input.addProblem('running a command needs process groups, which Windows does not have');
  const name = input.text('signal') ?? 'SIGTERM';
  if (!Object.hasOwn(constants.signals, name))
    input.addProblem(`--signal must be a signal name such as SIGTERM, not ${JSON.stringify(name)}`);
  const killAfterMs = input.integer('kill-after-ms', 0, MAX_TTL_MS) ?? Math.floor(ttlMs * DEFAULT_KILL_AFTER_FRACTION);
  const most = Math.floor(ttlMs * MAX_KILL_AFTER_FRACTION);
  if (killAfterMs > most)
    input.addProblem(
      `${input.asTyped('kill-after-ms')} must be at most a third of the TTL (${most} ms), not ${killAfterMs} ms; lower it or raise --ttl`,
    );
  const timeLimitMs = input.integer('time-limit-ms', 1, MAX_TIME_LIMIT_MS);
  return { command, stopSignal: name as NodeJS.Signals, killAfterMs, timeLimitMs, fence: readFence(input) };
}

/** Errors never quote the address, because it may contain a password. */
function readFence(input: Input): Fence | undefined {
  const given = input.text('fence');
  const mayObserve = input.has('fence-observe');
  if (given === undefined && mayObserve) input.addProblem('--fence-observe needs --fence');
  if (given === undefined) return undefined;
  const address = withoutDriverName(given);
  if (!/^postgres(?:ql)?:\/\//.test(address))
    input.addProblem('--fence must be postgres://USER@HOST:PORT/DATABASE; other databases need a guard in the program');
  else if (!isLibpqAddress(address)) input.addProblem('--fence is not a URL; write special characters as %XX');
  if (input.has('shared')) input.addProblem('--fence cannot be combined with --shared, because a reader may not write');
  return { address, mayObserve };
}

/** Works like {@link readJob}, but returns undefined if `command` is empty. */
export function readOptionalJob(input: Input, command: readonly string[], ttlMs?: number): Job | undefined {
  if (command.length > 0) {
    if (input.has('json'))
      input.addProblem('--json cannot be combined with a command, because the command writes to standard output');
    return readJob(input, command, ttlMs);
  }
  // An empty variable in `-- $command` must not turn a job into a lease that is held for ever.
  if (input.hasDashes) input.addProblem('the command after -- is missing');
  else
    for (const { flag } of JOB_OPTIONS)
      if (input.has(flag)) input.addProblem(`${input.asTyped(flag)} applies only to a command`);
  return undefined;
}

/** The exit codes of `run`, `lock` and `elect`. They follow the conventions of `env`, `timeout` and shells. */
export const RUN_EXIT = {
  /** The lease was not granted. */
  notGranted: 123,
  /** The lease was lost, or was about to be, before the command ended; or its time limit passed. */
  lost: 124,
  /** The cluster or the database of `--fence` was unreachable or returned an error. */
  failed: 125,
  notExecutable: 126,
  notFound: 127,
  /** The signal number is added to this value. */
  signalled: 128,
} as const;
