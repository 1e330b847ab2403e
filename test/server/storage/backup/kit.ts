/** Builds backup files for tests. */
import { dirname, join } from 'node:path';
import type { Domain, Incarnation, NodeId } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { Lease, StateRecord } from '../../../../src/core/lease/types.js';
import { writeBackup } from '../../../../src/server/storage/backup/file.js';
import { BackupEncoder, type BackupHeader } from '../../../../src/server/storage/format/backup.js';
import { encodeStateRecord } from '../../../../src/wire/record/state.js';
import { encodeSummary } from '../../../../src/wire/record/cluster.js';
import { domainRecord, finishedRecord, freshPath, queueRecords, SUMMARY } from '../fixtures.js';

/** The header of a backup at revision 100 000 that was saved on the day of the first release. */
export const HEADER: BackupHeader = {
  cluster: 'test',
  incarnation: 'b'.repeat(32) as Incarnation,
  node: 'n2' as NodeId,
  origin: 'linearizable',
  revision: 100_000 as Revision,
  savedAtUnixMs: 1_796_083_200_000,
  freezeMs: 0,
  members: [],
  summary: encodeSummary(SUMMARY),
};

/** The record of a lease with other terms than those of `domainRecord`. */
export function leaseRecord(domain: string, token: number, terms: Partial<Lease>): StateRecord {
  const record = domainRecord(domain, token);
  return record.type === 'domain' ? { ...record, lease: { ...record.lease, ...terms } } : record;
}

const cooling = 'cooling' as Domain;

/** A record of every kind, in key order: semaphore `pool` has a held slot and a waiter. */
export const RECORDS: readonly StateRecord[] = [
  { type: 'coolDown', domain: cooling, coolDown: { domain: cooling, since: 30 as Revision, ms: 5_000 } },
  leaseRecord('orders', 40, { owner: 'CN=shop', ttlMs: 60_000, coolDownMs: 1_000 }),
  domainRecord('pool#1', 41),
  finishedRecord(10, 20),
  ...queueRecords('pool', 42)
    .filter(({ type }) => type !== 'coolDown')
    .reverse(),
];

/** Returns the header, one frame for each group of records, and the end of a backup file. */
export function piecesOf(
  groups: readonly (readonly StateRecord[])[],
  header: Partial<BackupHeader> = {},
): Uint8Array[] {
  const encoder = new BackupEncoder();
  return [
    encoder.begin({ ...HEADER, ...header }),
    ...groups.map((records) => encoder.records(records.map(encodeStateRecord))),
    encoder.end(),
  ];
}

/** Returns the path of a file that does not exist yet, in a directory of its own. */
export async function freshFile(): Promise<string> {
  return join(dirname(await freshPath()), 'test.backup');
}

/** Writes a backup and returns its path. */
export async function backupOf(records = RECORDS, header: Partial<BackupHeader> = {}): Promise<string> {
  const file = await freshFile();
  await writeBackup(file, piecesOf([records], header));
  return file;
}
