/** Runs a node as a process: signal handling and exit codes. */
import { execFile } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { logVerbosity, setLogVerbosity } from '@grpc/grpc-js';
import { seedHashes } from '../../../base/collections/hash.js';
import { isDiskFault } from '../../storage/database.js';
import { NOT_OWNER } from '../../../base/os/files.js';
import { CHECK_DISK, DirectoryRefused, START_NEWER_VERSION } from '../../storage/refused.js';
import { NewerFormat } from '../../../wire/codec/corrupt.js';
import type { StartConfig } from '../../config/types.js';
import { formatMembers, formatQuotas } from '../../config/values.js';
import { createLog, type Log } from '../../log/log.js';
import { type Ending, Node } from '../node.js';
import { ownVersion } from '../version.js';
import { awaitClock } from './await-clock.js';
import { onReloadSignals, onStopSignals } from './signals.js';

/** Exit codes of `fencepost start`. */
export const EXIT = {
  stopped: 0,
  /** The data directory is unusable, or the other members rejected this node. */
  refused: 1,
  /** The configuration is invalid, or a port is in use. */
  usage: 2,
  /** An internal error, such as a failed assertion. */
  defect: 70,
  /** The disk is full, or a write to it failed. */
  disk: 74,
} as const;

/**
 * With a million leases, a full garbage collection slows the main thread for seconds, which can cause an election on a busy
 * host. By default, the buffers of one repair cause several such collections. These flags make full collections rarer.
 */
const COLLECTOR_FLAGS = [
  // After a quiet period, V8 would collect as soon as the heap has grown by a tenth.
  '--heap-growing-percent=100',
  // Buffers would have a limit of their own, which does not grow with the heap.
  '--external-memory-accounted-in-global-limit',
];

const NO_ACCESS = 'this user may not read and write the data directory';

/**
 * Runs a node until it ends, then exits with a code of {@link EXIT}. After a failed write or assertion the process
 * exits immediately, because it must not send any further response. Configuration `warnings` are logged first.
 *
 * @throws `UsageError` if an address cannot be bound or the certificate files cannot be used.
 */
export async function runNode(config: StartConfig, warnings: readonly string[], file?: string): Promise<never> {
  // grpc-js would write plain text between our JSON lines. Its callbacks report the same errors.
  setLogVerbosity(logVerbosity.NONE);
  // LevelDB takes no mode for its files, and the data directory itself may belong to another user.
  process.umask(NOT_OWNER);
  seedHashes(randomInt(2 ** 32));
  for (const flag of COLLECTOR_FLAGS) setFlagsFromString(flag);
  const log = createLog(config.logLevel, { node: config.nodeId });
  let finish: (ending: Ending) => void = () => undefined;
  const nextEnding = (): Promise<Ending> =>
    new Promise((resolve) => {
      finish = resolve;
    });
  const end = (ending: Ending): void => {
    // A log entry is decoded only when it is applied, so its format is not checked when the directory is opened.
    if (ending.type === 'defect' && ending.error instanceof NewerFormat) {
      log.error(`${ending.error.message}. ${START_NEWER_VERSION}`);
      log.flushNow();
      process.exit(EXIT.refused);
    }
    if (ending.type === 'disk' || ending.type === 'defect') {
      logFailure(log, ending.type, ending.error);
      log.flushNow();
      process.exit(EXIT[ending.type]);
    }
    finish(ending);
  };
  // A node that waits for the clock has nothing to shut down, and reads its files again anyway.
  let reload = (): Promise<void> => Promise.resolve();
  onReloadSignals(log, () => reload());
  const exitNow = (): void => {
    log.flushNow();
    process.exit(EXIT.stopped);
  };
  let stop = exitNow;
  const stopping = new AbortController();
  const offSignals = onStopSignals(() => {
    stopping.abort();
    stop();
  });
  const createNode = async (form: boolean): Promise<Node> => {
    const created = await awaitClock(log, () => new Node({ ...config, form }, ownVersion(), log, end, undefined, file));
    reload = created.reload.bind(created);
    stop = created.stop.bind(created);
    return created;
  };
  let node = await createNode(config.form).catch((error: unknown) => {
    offSignals();
    throw error;
  });
  log.info('starting', {
    ...config,
    apiHosts: config.apiHosts.join(','),
    monitoredDomains: config.monitoredDomains.join(','),
    members: formatMembers(config.members),
    prefixQuotas: formatQuotas(config.prefixQuotas),
  });
  for (const warning of warnings) log.warn(warning);
  const onUncaught = (error: unknown): void => {
    end({ type: 'defect', error: Error.isError(error) ? error : new Error(String(error)) });
  };
  // These errors have no caller that could catch them, for example in a socket callback.
  process.on('uncaughtException', onUncaught);
  process.on('unhandledRejection', onUncaught);
  try {
    let ended = nextEnding();
    await node.start();
    notifyStarted(log);
    // A repair needs no supervisor.
    while ((await ended).type === 'repair' && !stopping.signal.aborted) {
      stop = exitNow;
      // `--form` was given for the first start, and the cluster exists by now.
      node = await createNode(false);
      ended = nextEnding();
      await node.start();
    }
    const ending = await ended;
    if (ending.type === 'refused') log.error(ending.message);
    else log.info('stopped');
    await log.flush();
    // Exit explicitly. The sockets of a rejected node, or lookups at a dead DNS resolver, would keep the process alive.
    return process.exit(ending.type === 'refused' ? EXIT.refused : EXIT.stopped);
  } catch (error) {
    if (!(error instanceof DirectoryRefused)) throw error;
    log.error(error.message);
    // Such a fault may pass by itself, so it gets the exit code that supervisors restart on.
    process.exit(isDiskFault(error) ? EXIT.disk : EXIT.refused);
  } finally {
    offSignals();
    process.off('uncaughtException', onUncaught);
    process.off('unhandledRejection', onUncaught);
  }
}

/** For an operating-system error, logs the remedy instead of the stack trace, which would not help the operator. */
function logFailure(log: Log, type: 'disk' | 'defect', error: Error): void {
  const message = type === 'disk' ? 'a write to the disk failed' : 'an assertion failed';
  const detail = type === 'disk' && 'code' in error ? { next: CHECK_DISK } : { stack: error.stack ?? '' };
  log.error(`${'code' in error && error.code === 'EACCES' ? NO_ACCESS : message}; the process is exiting`, {
    error: error.message,
    ...detail,
  });
}

const NOTIFY_TIMEOUT_MS = 10_000;

/**
 * Tells systemd that a service of `Type=notify` has started.
 * Sends `READY=1` if `NOTIFY_SOCKET` is set, and logs a failure. Node.js has no Unix datagram sockets, so the message
 * is sent by `systemd-notify`. The unit therefore needs `NotifyAccess=all`.
 */
function notifyStarted(log: Log): void {
  if ((process.env['NOTIFY_SOCKET'] ?? '') === '') return;
  execFile('systemd-notify', ['--ready'], { timeout: NOTIFY_TIMEOUT_MS }, (error) => {
    if (error === null) return;
    log.error('could not notify systemd of the start: put systemd-notify on the PATH, or give the unit Type=exec', {
      error: error.message,
    });
  });
}
