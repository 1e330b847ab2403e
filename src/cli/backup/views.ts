/** The output of the commands that save, inspect and restore backups. */
import { fileFailure, type VerifiedBackup } from '../../server/backup/files.js';
import type { InspectedBackup } from '../../server/backup/restore.js';
import type { CopiedHistory } from '../../server/history/copy.js';
import { EXIT, type Io } from '../io.js';
import { print } from '../output/print.js';
import { printable, printableJson } from '../output/printable.js';
import { toned } from '../output/table.js';

interface View {
  readonly json: Readonly<Record<string, unknown>>;
  readonly rows: readonly (readonly [string, string])[];
}

const ORIGINS = {
  linearizable: 'it has every change that was acknowledged before it was saved',
  local: "saved with --local: it may lack any number of the cluster's latest changes",
  survivor: "recovered from a stopped member: it may lack any number of the cluster's latest changes",
} as const;

/** A backup cannot show whether a semaphore grew later, so every restore of a semaphore gets this warning. */
const DROPPED_SLOTS =
  'a semaphore that grew after the backup loses the added slots, so no new token will make their old holders stale: check fencepost semaphore list, and grow it again during the grant freeze';

/** Formats a number of bytes for people. */
export function sizeOf(bytes: number): string {
  return bytes < 1024 * 1024 ? `${bytes} bytes` : `${(bytes / 1024 / 1024).toFixed(1)} MiB`;
}

/** Describes a backup whose checksums were verified. */
export function savedView(file: string, { header, records, bytes, sha256 }: VerifiedBackup): View {
  const { cluster, incarnation, node, origin } = header;
  const [revision, savedAt] = [String(header.revision), new Date(header.savedAtUnixMs).toISOString()];
  return {
    json: { file, bytes, sha256, cluster, incarnation, revision, savedAt, node, origin, records },
    rows: [
      ['file', file],
      ['size', `${sizeOf(bytes)}, ${records} records`],
      ['sha256', sha256],
      ['cluster', cluster],
      ['incarnation', incarnation],
      ['revision', revision],
      ['saved', `${savedAt} from ${node}`],
      ['origin', ORIGINS[origin]],
    ],
  };
}

/** Describes a backup with its contents. */
export function inspectedView(file: string, backup: InspectedBackup): View {
  const { json, rows } = savedView(file, backup);
  const { counts, digest, state } = backup;
  return {
    json: { ...json, ...counts, stateDigest: digest, holdMs: state.freezeMs },
    rows: [
      ...rows,
      ['leases', String(counts.leases)],
      ['waiters', String(counts.waiters)],
      ['cool-downs', String(counts.coolDowns)],
      ['semaphores', String(counts.semaphores)],
      ['schedules', String(counts.schedules)],
      ['finished requests', String(counts.finishedRequests)],
      ['state digest', digest],
      ['grant freeze', `${state.freezeMs} ms after a restore`],
    ],
  };
}

/** Describes a completed restore, and the next step. */
export function restoredView(file: string, dataDir: string, backup: InspectedBackup): View {
  const { json, rows } = inspectedView(file, backup);
  const floor = String(backup.state.floor);
  const warnings = backup.counts.semaphores === 0 ? [] : [DROPPED_SLOTS];
  return {
    json: { ...json, dataDir, floor, warnings },
    rows: [
      ...rows,
      ['floor', floor],
      ['restored into', `${dataDir}, without the leases and waiters`],
      ...warnings.map((text) => ['warning', text] as const),
      ['next', 'restore this file on every other member, then start all members with --form'],
    ],
  };
}

/** Adds the result of copying the history, before the last row, which names the next step. */
export function withHistory({ json, rows }: View, history: CopiedHistory): View {
  const { files, problem } = history;
  const copied = `${files} ${files === 1 ? 'file' : 'files'} copied`;
  const text = problem === null ? copied : `only ${copied}, so it will have a gap; leases are not affected: ${problem}`;
  return { json: { ...json, history }, rows: rows.toSpliced(-1, 0, ['history', text]) };
}

/** Prints the view that `work` returns, or the reason why a file or directory was rejected. Returns the exit code. */
export async function printOutcome(io: Io, json: boolean, command: string, work: () => Promise<View>): Promise<number> {
  try {
    const view = await work();
    print(io, json, view.json, view.rows);
    return EXIT.ok;
  } catch (error) {
    const failure = fileFailure(error);
    if (failure === undefined) throw error;
    if (json) io.out(printableJson({ error: { ...failure, outcome: 'not-done' } }));
    else io.err(`${toned(failure.code, 'bad', io.colour)}: ${command}: ${printable(failure.message)}`);
    return EXIT.no;
  }
}
