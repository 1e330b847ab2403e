import { performance } from 'node:perf_hooks';
import { type SaveSnapshotResponse, downloadBackup } from '../../client/backup.js';
import { FencepostError } from '../../client/errors.js';
import { type VerifiedBackup, writeBackup } from '../../server/backup/files.js';
import { inspectBackup, restoreBackup } from '../../server/backup/restore.js';
import { onStopSignals } from '../../server/node/process/signals.js';
import type { CommandSpec, OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { CLUSTER_OPTIONS, type ConnectionSettings, JSON_OPTION, readEndpoints } from '../connection/options.js';
import { securityWithOneToken } from '../connection/one-token.js';
import type { Io } from '../io.js';
import { printable } from '../output/printable.js';
import { backupPath, readRestoreOptions, RESTORE_OPTIONS } from './options.js';
import { MAX_KEPT, pathInSeries, pruneSeries } from './series.js';
import { inspectedView, printOutcome, restoredView, savedView, sizeOf } from './views.js';

const SAVE_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'local',
    about:
      "with save: save the responding node's own state, which may be out of date; without access rules, this needs no leader",
  },
  {
    flag: 'keep',
    value: 'N',
    about:
      "with save: add the time to the file's name, and keep only the latest N such files and the last of each earlier incarnation",
  },
  ...CLUSTER_OPTIONS.filter(({ flag }) => flag !== 'timeout-ms' && flag !== JSON_OPTION.flag),
  { flag: 'timeout-ms', value: 'MS', about: 'give up on a node that sends nothing for this long (default 10s)' },
];
const OPTIONS_OF = { save: SAVE_OPTIONS, inspect: [], restore: RESTORE_OPTIONS } as const;
const ACTIONS = ['save', 'inspect', 'restore'] as const;

/** `fencepost snapshot save`, `inspect`, `restore`. */
export const spec: CommandSpec = {
  operands: 'save <file> | inspect <file> | restore <file>',
  options: [...SAVE_OPTIONS, ...RESTORE_OPTIONS, JSON_OPTION],
  subcommands: [
    {
      name: 'save',
      operands: '<file>',
      about: `save a backup of a running cluster from any of its nodes. The backup has every change that was
  acknowledged before the command began. An existing file is replaced only by a complete, verified backup
  of the same incarnation.`,
      takes: takenBy('save'),
    },
    { name: 'inspect', operands: '<file>', about: 'verify a backup and show its contents.', takes: takenBy('inspect') },
    {
      name: 'restore',
      operands: '<file>',
      about: `write a backup into an empty data directory. Stop the old cluster for good, and restore the same file on
  every member. Then start all members with --form, which lets them bootstrap a cluster. All leases and waiters are
  dropped.`,
      takes: takenBy('restore'),
    },
  ],
  notes: 'See docs/operations/backup.md and docs/operations/recovery.md.',
  exitCodes:
    'Exit codes: 0 success; 1 the file or the directory was rejected, or cannot be read or written; 2 usage error;\n3 the cluster was unreachable or returned an error.',
  async run(input, io) {
    const action = readAction(input);
    const file = backupPath(input.operand('the file'), input, io);
    const connection = action === 'save' ? readEndpoints(input, io) : undefined;
    const options = action === 'restore' ? readRestoreOptions(input, io) : undefined;
    const keep = input.integer('keep', 1, MAX_KEPT);
    input.finish();
    return await printOutcome(io, input.has('json'), 'snapshot', async () => {
      if (connection !== undefined) {
        const path = keep === undefined ? file : pathInSeries(file);
        const saved = await saveBackup(io, path, connection, input.has('local'));
        if (keep !== undefined) await pruneSeries(file, path, keep);
        return savedView(path, saved);
      }
      if (options !== undefined) return restoredView(file, options.dataDir, await restoreBackup(file, options));
      return inspectedView(file, await inspectBackup(file));
    });
  },
};

function takenBy(action: (typeof ACTIONS)[number]): (flag: string) => boolean {
  return (flag) => [...OPTIONS_OF[action], JSON_OPTION].some((option) => option.flag === flag);
}

/** Reads the subcommand, and rejects the flags of the other subcommands. */
function readAction(input: Input): (typeof ACTIONS)[number] | undefined {
  const word = input.optionalOperand();
  const action = ACTIONS.find((each) => each === word);
  if (action === undefined) {
    const given = word === undefined ? '' : `, not ${JSON.stringify(word)}`;
    input.addProblem(`the subcommand must be one of ${ACTIONS.join(', ')}${given}`);
    return undefined;
  }
  for (const other of ACTIONS.filter((each) => each !== action))
    for (const { flag } of OPTIONS_OF[other])
      if (input.has(flag)) input.addProblem(`${input.asTyped(flag)} applies only to ${other}`);
  return action;
}

const PROGRESS_MS = 1_000;

/**
 * Saves a backup as `file`, from the first endpoint that sends a whole one. If all fail, throws the error of the last
 * node that responded. Progress and the failures of the other endpoints go to standard error.
 */
async function saveBackup(
  io: Io,
  file: string,
  connection: ConnectionSettings,
  local: boolean,
): Promise<VerifiedBackup> {
  const interrupted = new AbortController();
  // Without this handler, a signal would leave the temporary file behind.
  const offSignals = onStopSignals(() => {
    interrupted.abort();
  });
  const { endpoints, timeoutMs } = connection;
  let best: FencepostError | undefined;
  try {
    const { signal } = interrupted;
    const download = { security: await securityWithOneToken(connection, signal), timeoutMs, local, signal };
    for (const endpoint of endpoints) {
      try {
        return await writeBackup(file, withProgress(io, endpoint, downloadBackup(endpoint, download)));
      } catch (error) {
        if (!(error instanceof FencepostError) || interrupted.signal.aborted) throw error;
        if (endpoints.length > 1) io.err(printable(`no backup from ${endpoint}: ${error.message}`));
        if (best === undefined || error.code !== 'UNREACHABLE') best = error;
      }
    }
  } finally {
    offSignals();
  }
  if (best?.code === 'NO_LEADER')
    io.err(
      "Without a leader, --local saves one node's own state, which may be stale. With access rules, use fencepost recover.",
    );
  throw best ?? new Error('there is no endpoint');
}

async function* withProgress(
  io: Io,
  endpoint: string,
  pieces: AsyncIterable<SaveSnapshotResponse>,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  let shownAt = -Infinity;
  for await (const { data, records, estimatedRecords } of pieces) {
    bytes += data.length;
    if (performance.now() - shownAt >= PROGRESS_MS) {
      shownAt = performance.now();
      const total = Math.max(records, estimatedRecords);
      io.err(`saving from ${endpoint}: ${records} of about ${total} records, ${sizeOf(bytes)}`);
    }
    yield data;
  }
}
