/** Runs a node until it ends; what a process does with signals and exit codes. */
import { readFileSync } from 'node:fs';
import { logVerbosity, setLogVerbosity } from '@grpc/grpc-js';
import { isDiskFull } from '../storage/database.js';
import { DirectoryRefused, MAKE_ROOM } from '../storage/refused.js';
import type { NodeConfig } from './config/types.js';
import { createLog, type Log } from './log.js';
import { type Ending, Node } from './node.js';
import { onStopSignals } from './signals.js';
import { notifyStarted } from './systemd.js';

/** Exit codes of `fencepost start`. */
export const EXIT = {
  stopped: 0,
  /** The data directory or the other members refuse this node. */
  refused: 1,
  /** Configuration, or a port that is taken. */
  usage: 2,
  /** A defect of Fencepost: an assertion failed. */
  defect: 70,
  /** The disk is full, or a write to it failed. */
  disk: 74,
} as const;

const NO_ACCESS = 'this user may not read and write the data directory';

/**
 * Runs a node to its end and exits with a code of {@link EXIT}. After a failed write or assertion the process ends
 * here and at once: nothing of it may be answered any more. `warnings` about the configuration are logged first.
 *
 * @throws `UsageFaults` when an address cannot be listened on, or the certificate files cannot be used.
 */
export async function runNode(config: NodeConfig, warnings: readonly string[]): Promise<never> {
  // What it would write to standard error beside our log is reported to us as well, by its callbacks.
  setLogVerbosity(logVerbosity.NONE);
  const log = createLog(config.logLevel, { node: config.nodeId });
  let finish: (ending: Ending) => void = () => undefined;
  const ended = new Promise<Ending>((resolve) => {
    finish = resolve;
  });
  const end = (ending: Ending): void => {
    if (ending.type === 'disk' || ending.type === 'defect') {
      logFailure(log, ending.type, ending.error);
      log.flushNow();
      process.exit(EXIT[ending.type]);
    }
    finish(ending);
  };
  const node = new Node(config, ownVersion(), log, end);
  log.info('starting', {
    ...config,
    members: config.members.map(({ nodeId, peerAddress }) => `${nodeId}=${peerAddress}`).join(','),
    prefixQuotas: config.prefixQuotas.map((each) => `${each.prefix}=${each.leases}/${each.waiters}`).join(','),
  });
  for (const warning of warnings) log.warn(warning);
  const offSignals = onStopSignals(() => {
    node.stop();
  });
  const defect = (error: unknown): void => {
    end({ type: 'defect', error: error instanceof Error ? error : new Error(String(error)) });
  };
  // Thrown where no caller could catch it: inside a socket's callback, say.
  process.on('uncaughtException', defect);
  process.on('unhandledRejection', defect);
  try {
    await node.start();
    notifyStarted(log);
    const ending = await ended;
    if (ending.type === 'refused') log.error(ending.message);
    else log.info('stopped');
    await log.flush();
    // Neither the sockets of a refused node must keep the process, nor look-ups that queue for a silent resolver.
    return process.exit(ending.type === 'refused' ? EXIT.refused : EXIT.stopped);
  } catch (error) {
    if (!(error instanceof DirectoryRefused)) throw error;
    log.error(error.message);
    // A supervisor restarts a node after this exit code, and free space is all that it lacks.
    process.exit(isDiskFull(error) ? EXIT.disk : EXIT.refused);
  } finally {
    offSignals();
    process.off('uncaughtException', defect);
    process.off('unhandledRejection', defect);
  }
}

/** An error of the operating system is the operator's to fix. Its stack would only hide what to do. */
function logFailure(log: Log, type: 'disk' | 'defect', error: Error): void {
  const message = type === 'disk' ? 'a write to the disk failed' : 'an assertion failed';
  const detail = type === 'disk' && 'code' in error ? { next: MAKE_ROOM } : { stack: error.stack ?? '' };
  log.error(`${'code' in error && error.code === 'EACCES' ? NO_ACCESS : message}; the process ends`, {
    error: error.message,
    ...detail,
  });
}

function ownVersion(): string {
  const manifest = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
    readonly version: string;
  };
  return manifest.version;
}
