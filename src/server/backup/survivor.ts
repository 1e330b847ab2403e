/** Makes a backup from the data directory of a stopped member. */
import { stat } from 'node:fs/promises';
import type { NodeId } from '../../base/ids.js';
import { CorruptState } from '../../core/lease/load.js';
import { allRecords } from '../../core/lease/records.js';
import { type State, summaryOf } from '../../core/lease/state.js';
import type { EncodedRecord, Loaded } from '../../core/replica/types.js';
import { BackupRefused, type VerifiedBackup, writeBackup } from '../storage/backup/file.js';
import { ownerOf } from '../storage/directory.js';
import { nodeFiles, undefinedIfMissing } from '../../base/os/files.js';
import { BackupEncoder, type BackupHeader } from '../storage/format/backup.js';
import { latestConfiguration, readMember } from '../storage/open.js';
import { adviceFor, CHECK_DISK, DirectoryRefused, REPLACE_MEMBER } from '../storage/refused.js';
import { checkRestoreTarget } from '../storage/restore.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { encodeStateRecord } from '../../wire/record/state.js';
import { encodeBackupSummary } from '../../wire/record/cluster.js';
import { type InspectedBackup, restoreBackup, type RestoreOptions } from './restore.js';
import { replay } from './revisions.js';

const RECORDS_PER_FRAME = 500;
const USE_ANOTHER_SOURCE = 'Recover from another member, or restore a backup';
const USE_A_COPY = 'LevelDB writes to the directory when it opens. Run as its owner, or recover from a writable copy';

/**
 * Saves the state of the member in the directory `survivor` as the new backup `file`, and restores that file. The
 * survivor's data is only read. Throws {@link DirectoryRefused} or {@link BackupRefused}.
 */
export async function recoverMember(survivor: string, file: string, options: RestoreOptions): Promise<InspectedBackup> {
  await checkRestoreTarget(options.dataDir, nodeFiles);
  // The file may be the operator's only backup.
  if ((await stat(file).catch(undefinedIfMissing)) !== undefined) {
    const next = 'Give another name. If an earlier recovery wrote it, continue with "fencepost snapshot restore"';
    throw new BackupRefused(file, 'already exists', next);
  }
  await saveSurvivor(survivor, file);
  return await restoreBackup(file, options);
}

/**
 * The whole log is applied, because the member cannot know which of its last entries were committed. An uncommitted
 * entry does no harm: its lease is dropped like any other, and its revision only raises the bound for the new base.
 */
async function saveSurvivor(survivor: string, file: string): Promise<VerifiedBackup> {
  const owner = await withRecoveryAdvice(survivor, () => ownerOf(survivor, nodeFiles));
  const loaded = await withRecoveryAdvice(survivor, () => readMember(survivor, owner));
  const { genesis, snapshot } = loaded;
  if (genesis.stateDigest !== '' && snapshot.index === genesis.numbering.start)
    throw new DirectoryRefused(survivor, "has not received the cluster's state yet", USE_ANOTHER_SOURCE);
  const { header, state } = await withRecoveryAdvice(survivor, () => survivorState(loaded, owner.node, Date.now()));
  return await writeBackup(file, pieces(header, state));
}

/** Returns the state after a member's whole log, and the header of its backup. */
export function survivorState(
  loaded: Loaded,
  node: NodeId,
  savedAtUnixMs: number,
): { readonly header: BackupHeader; readonly state: State } {
  const { genesis } = loaded;
  const state = replay(loaded);
  const header: BackupHeader = {
    cluster: genesis.cluster,
    incarnation: genesis.incarnation,
    node,
    origin: 'survivor',
    revision: state.revision,
    savedAtUnixMs,
    freezeMs: state.grantsFrozen ? genesis.freezeMs : 0,
    members: latestConfiguration(loaded).addresses,
    summary: encodeBackupSummary(summaryOf(state)),
    leadUs: genesis.leadUs,
  };
  return { header, state };
}

function* pieces(header: BackupHeader, state: State): Generator<Uint8Array> {
  const encoder = new BackupEncoder();
  yield encoder.begin(header);
  const frame: EncodedRecord[] = [];
  for (const record of allRecords(state)) {
    // A record of finished requests is large enough for a frame of its own.
    if (frame.push(encodeStateRecord(record)) === RECORDS_PER_FRAME || record.type === 'finished')
      yield encoder.records(frame.splice(0));
  }
  yield encoder.records(frame);
  yield encoder.end();
}

/** The usual advice for a damaged directory is to replace the member, which needs the majority that was lost. */
async function withRecoveryAdvice<T>(survivor: string, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    const options = { cause: error };
    if (error instanceof DirectoryRefused && error.next === REPLACE_MEMBER)
      throw new DirectoryRefused(error.file, error.problem, USE_ANOTHER_SOURCE, options);
    if (error instanceof DirectoryRefused && error.next === CHECK_DISK)
      throw new DirectoryRefused(error.file, error.problem, USE_A_COPY, options);
    if (error instanceof CorruptBytes)
      throw new DirectoryRefused(survivor, error.message, adviceFor(error, USE_ANOTHER_SOURCE), options);
    if (error instanceof CorruptState)
      throw new DirectoryRefused(survivor, 'its state records contradict each other', USE_ANOTHER_SOURCE, options);
    throw error;
  }
}
