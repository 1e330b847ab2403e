/** Inspects a backup file, and restores it into a data directory. */
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { baseProblem, reachedSince } from '../../core/bootstrap/base.js';
import { CorruptState } from '../../core/lease/load.js';
import { type CarriedOver, CarryOver } from '../storage/backup/carry-over.js';
import {
  BackupRefused,
  readBackup,
  USE_ANOTHER_BACKUP,
  type VerifiedBackup,
  withBackupErrors,
} from '../storage/backup/file.js';
import { nodeFiles } from '../../base/os/files.js';
import { restoredState } from '../storage/first-state.js';
import { type RestoredState, stateDigest } from '../storage/format/restore.js';
import { checkRestoreTarget, writeRestore } from '../storage/restore.js';
import { decodeStateRecord, encodeStateRecord } from '../../wire/record/state.js';
import { replay } from './revisions.js';

/** A verified backup, and what a restore makes of it. */
export interface InspectedBackup extends VerifiedBackup {
  readonly counts: CarriedOver['counts'];
  readonly state: RestoredState;
  /** The digest of `state`, which the members compare at bootstrap. */
  readonly digest: string;
}

/** The operator's choices for a restore. */
export interface RestoreOptions {
  /** The data directory to create. */
  readonly dataDir: string;
  /** A lower bound for the new tokens. */
  readonly floor: Revision;
  /** The grant freeze in milliseconds. */
  readonly freezeMs: number;
}

/**
 * Reads the whole backup at `path`, and checks that a cluster could start from it. The memory that it needs does not
 * grow with the number of leases, except for those with a minimum hold. Throws {@link BackupRefused}.
 */
export async function inspectBackup(path: string): Promise<InspectedBackup> {
  let carry: CarryOver | undefined;
  const backup = await readBackup(path, (encoded, header) => {
    carry ??= new CarryOver(header);
    for (const { key, value } of encoded) carry.add(decodeStateRecord(key, value));
  });
  const { cluster, incarnation, members: formerMembers } = backup.header;
  const { counts, records, ...carried } = await withBackupErrors(path, () =>
    (carry ?? new CarryOver(backup.header)).finish(),
  );
  const state = {
    ...carried,
    cluster,
    incarnation,
    formerMembers,
    records: records.map(encodeStateRecord),
    floor: ZERO_REVISION,
  };
  checkLoads(path, state);
  return { ...backup, counts, state, digest: stateDigest(state) };
}

/**
 * Restores the backup at `path` into an empty directory. A crash leaves a directory that is either complete or rejected
 * by a node. Throws {@link BackupRefused} or `DirectoryRefused`, and has then written nothing.
 */
export async function restoreBackup(path: string, options: RestoreOptions): Promise<InspectedBackup> {
  const { dataDir, floor, freezeMs } = options;
  await checkRestoreTarget(dataDir, nodeFiles);
  const backup = await inspectBackup(path);
  const problem = floorProblem(floor, backup);
  if (problem !== undefined) throw new BackupRefused(path, problem, 'Nothing was restored');
  const state = { ...backup.state, floor, freezeMs };
  await writeRestore(dataDir, state, nodeFiles);
  return { ...backup, state };
}

/** Returns the revision that a bootstrap would now assume for the backup's cluster. */
export function assumedRevision({ state }: InspectedBackup): number {
  return reachedSince(state, Date.now() * 1_000);
}

/** Bootstrap decides with the clocks of all members. This check only tells the operator sooner. */
export function floorProblem(floor: Revision, backup: InspectedBackup | undefined): string | undefined {
  return baseProblem(Date.now() * 1_000, floor, backup?.state);
}

/** Loads the state as the first members will. Records that contradict each other would stop all of them at once. */
function checkLoads(path: string, state: RestoredState): void {
  const { cluster, incarnation, revision, freezeMs, summary: saved } = state;
  const numbering = { base: revision, start: 0 };
  const members: [] = [];
  const genesis = {
    cluster,
    incarnation,
    numbering,
    startTerm: 0,
    freezeMs,
    limits: saved.limits,
    members,
    stateDigest: '',
  };
  const { position, summary, records } = restoredState(genesis, state);
  const configuration = { voters: members, outgoing: [], learners: [], addresses: [] };
  try {
    replay({
      genesis,
      snapshot: { ...position, configuration, configurationIndex: numbering.start },
      summary,
      records: records.map(({ key, value }) => decodeStateRecord(key, value)),
      entries: [],
    });
  } catch (error) {
    if (!(error instanceof CorruptState)) throw error;
    throw new BackupRefused(path, 'its records contradict each other', USE_ANOTHER_BACKUP, { cause: error });
  }
}
