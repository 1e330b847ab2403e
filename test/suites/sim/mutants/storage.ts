import type { Mutant } from './mutant.js';

/** Mutants of the data directory and of saving and transferring snapshots. */
export const STORAGE_MUTANTS: readonly Mutant[] = [
  // Durability.
  {
    name: 'batch-not-synced',
    area: 'storage',
    file: 'src/server/storage/disk-state.ts',
    text: '{ sync: true }',
    replacement: '{ sync: false }',
    rule: 'Every batch is synced before it is reported as written.',
    source: 'scenario P6',
    quick: true,
  },
  {
    name: 'written-reported-early',
    area: 'storage',
    file: 'src/server/storage/queue.ts',
    text: '    const unused = await performDataJob(this.#disk, job);\n',
    replacement:
      "    for (const seq of job.type === 'log' ? job.write.seqs.splice(0) : [])\n      this.#report((listener) => {\n        listener.written(seq);\n      });\n    const unused = await performDataJob(this.#disk, job);\n",
    also: [
      {
        file: 'src/server/storage/write-log.ts',
        text: 'export interface MergedWrite {\n  readonly seqs: readonly number[];',
        replacement: 'export interface MergedWrite {\n  readonly seqs: number[];',
      },
    ],
    rule: 'A write is reported only after it is durable.',
    source: 'scenario P6',
  },
  {
    name: 'hard-state-not-written',
    area: 'storage',
    file: 'src/server/storage/write-log.ts',
    text: 'await commit(disk, operations, write.hard);',
    replacement: 'await commit(disk, operations);',
    rule: 'The term and the vote are stored in the same batch as the log entries.',
    source: 'scenario P1; scenario P2',
    quick: true,
  },
  {
    name: 'cut-not-synced',
    area: 'storage',
    file: 'src/server/storage/write-table.ts',
    text: '  await commit(disk, operations);\n}',
    replacement: '  await disk.database.batch(operations, { sync: false });\n}',
    rule: 'A snapshot is synced like a log write.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'staged-chunk-not-synced',
    area: 'storage',
    file: 'src/server/storage/write-table.ts',
    text: `  await commit(disk, operations);
  return isFirstChunk`,
    replacement: `  await disk.database.batch(operations, { sync: false });
  return isFirstChunk`,
    rule: 'A staged snapshot chunk is synced before the sender continues.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'failed-write-swallowed',
    area: 'storage',
    file: 'src/server/storage/queue.ts',
    text: '        this.fail(error);\n',
    replacement: '        if (error === undefined) this.fail(error);\n',
    rule: 'A failed write ends the process, and nothing is written after it.',
    source: 'scenario P13; docs/internals/storage.md',
  },
  {
    name: 'failed-write-reported-as-written',
    area: 'storage',
    file: 'src/server/storage/disk-state.ts',
    text: '  await disk.database.batch([...operations, record], { sync: true });\n',
    replacement: '  await disk.database.batch([...operations, record], { sync: true }).catch(() => undefined);\n',
    rule: 'A failed write is never reported as written.',
    source: 'scenario P13; docs/internals/storage.md',
  },
  // The MARK file, which holds the log's high-water mark.
  {
    name: 'mark-not-lowered-before-cut',
    area: 'storage',
    file: 'src/server/storage/write-log.ts',
    text: `    await disk.mark.lower(markAt(disk, lastRetained));
    operations.push`,
    replacement: '    operations.push',
    rule: 'The mark is lowered and synced before a write that truncates the log.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'mark-not-lowered-before-install',
    area: 'storage',
    file: 'src/server/storage/write-log.ts',
    text: `  await disk.mark.lower(markAt(disk, lastRetained));
  const { incarnation`,
    replacement: '  const { incarnation',
    rule: 'The mark is lowered and synced before a snapshot replaces the log.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'mark-not-written',
    area: 'storage',
    file: 'src/server/storage/disk-state.ts',
    text: '  await disk.mark.write(markAt(disk, disk.log.last));\n',
    replacement: '  if (write < 0) await disk.mark.write(markAt(disk, disk.log.last));\n',
    rule: 'The mark is updated after every synced write, so that a missing log tail is detected.',
    source: 'scenario P17; docs/internals/storage.md',
  },
  {
    name: 'mark-written-before-the-batch',
    area: 'storage',
    file: 'src/server/storage/disk-state.ts',
    text: '  await disk.database.batch([...operations, record], { sync: true });\n',
    replacement:
      '  await disk.mark.lower({ ...markAt(disk, disk.log.last), write });\n  await disk.database.batch([...operations, record], { sync: true });\n',
    rule: 'The mark is raised only after the write that it records.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'mark-compares-index-only',
    area: 'storage',
    file: 'src/server/storage/open.ts',
    text: 'if (found.term !== mark.indexTerm || found.chain !== mark.chain) {',
    replacement: 'if (found.term < 0 || found.chain < 0) {',
    rule: 'At startup, the log must contain the exact entry that the mark names, not just reach its index.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'hard-state-not-numbered',
    area: 'storage',
    file: 'src/server/storage/open.ts',
    text: 'if (hard.write < mark.write)',
    replacement: 'if (hard.write < 0)',
    rule: 'At startup, a hard state that is older than the mark is rejected.',
    source: 'docs/internals/storage.md',
  },
  // The log on disk.
  {
    name: 'dead-tails-read',
    area: 'storage',
    file: 'src/server/storage/load-log.ts',
    text: `    entries.length = first - compactionPoint.index - 1;
`,
    replacement: '',
    rule: 'Entries that a later block supersedes are ignored when the log is loaded.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'cut-leaves-later-blocks',
    area: 'storage',
    file: 'src/server/storage/write-log.ts',
    text: `    operations.push(...disk.log.truncate(from).map(deleteBlock));
`,
    replacement: `    disk.log.truncate(from);
`,
    rule: 'A truncation deletes the later blocks in the same batch.',
    source: 'scenario P8; docs/internals/storage.md',
  },
  {
    name: 'chain-not-checked',
    area: 'storage',
    file: 'src/server/storage/load-log.ts',
    text: 'if (previous.chain !== before)',
    replacement: 'if (previous.chain < 0)',
    rule: 'A block is accepted only if it follows the same entry as when it was written.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'block-checksum-off',
    area: 'storage',
    file: 'src/server/storage/format/log-block.ts',
    text: 'if (at !== end || view.getUint32(end) !== crc32c(bytes.subarray(0, HEADER_BYTES), chain)) {',
    replacement: 'if (at !== end || view.getUint32(end) < 0) {',
    rule: 'A block with a wrong checksum is rejected.',
    source: 'docs/internals/storage.md',
  },
  // The state table.
  {
    name: 'table-sum-off',
    area: 'storage',
    file: 'src/server/storage/table-reader.ts',
    text: 'if (count === meta.count && sameDigest(sum, meta.sum)) return;',
    replacement: 'if (count >= 0 && sameDigest(sum, sum)) return;',
    rule: 'A state table is accepted only if its record count and checksum match those of the last snapshot.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'cut-in-two-batches',
    area: 'storage',
    file: 'src/server/storage/write-table.ts',
    text: `  const { incarnation, numbering } = disk.genesis;
  const { compactionPoint } = disk.log;
`,
    replacement: `  await disk.database.batch(operations.splice(0), { sync: true });
  const { incarnation, numbering } = disk.genesis;
  const { compactionPoint } = disk.log;
`,
    rule: 'The log is compacted in the same batch as the snapshot that covers it, never earlier.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'cut-ahead-of-the-log',
    area: 'storage',
    file: 'src/core/replica/snapshot/save.ts',
    text: ' && applied <= submittedIndex(raft);',
    replacement: ' && applied + submittedIndex(raft) >= 0;',
    rule: 'A snapshot is queued only after the log entries that it covers.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'removed-lease-stays-in-the-table',
    area: 'storage',
    file: 'src/core/lease/records.ts',
    text: "else if (stored) remove.push({ type: 'domain', domain });",
    replacement: "else if (stored && domain.length === 0) remove.push({ type: 'domain', domain });",
    rule: 'A snapshot deletes the record of a domain that has become free.',
    source: 'docs/internals/storage.md',
  },
  {
    // The store writes in submission order, so an older snapshot cannot land after the install. Only the replica's part
    // of the rule can be removed.
    name: 'cut-of-before-an-install',
    area: 'storage',
    file: 'src/core/replica/apply.ts',
    text: `  resetSnapshotState(context, meta);
`,
    replacement: '',
    rule: 'Installing a snapshot resets the bookkeeping of local snapshots, which refers to the replaced state.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'rubbish-not-removed',
    area: 'storage',
    file: 'src/server/storage/open.ts',
    text: `    await withDirectoryErrors(location, () => removeObsoleteData(database, found));
`,
    replacement: `    await withDirectoryErrors(location, () => (found.hard.write < 0 ? removeObsoleteData(database, found) : Promise.resolve()));
`,
    rule: 'The remains of another state table that a crash left are deleted before their key prefix is reused.',
    source: 'docs/internals/storage.md',
  },
  {
    name: 'staged-during-install',
    area: 'storage',
    file: 'src/core/replica/snapshot/transfer.ts',
    text: '  if (isInstalling(context.raft)) {\n',
    replacement: '  if (term < 0 && isInstalling(context.raft)) {\n',
    rule: 'No chunk is staged while the install of a staged snapshot waits for the disk.',
    source: 'scenario P10; docs/internals/storage.md',
  },
  {
    name: 'chunk-out-of-order-taken',
    area: 'storage',
    file: 'src/core/replica/snapshot/transfer.ts',
    text: '    incoming.next !== sequence ||\n',
    replacement: '',
    rule: 'A snapshot chunk that arrives out of order aborts the transfer.',
    source: 'scenario S5',
  },
  {
    name: 'summary-not-in-the-snapshot',
    area: 'storage',
    file: 'src/core/lease/load.ts',
    text: 'requests: createRequests(forgotten),',
    replacement: 'requests: createRequests(0 as Revision),',
    rule: 'A snapshot includes the revision up to which request ids have been evicted.',
    source: 'scenario S6; docs/internals/leases.md',
  },
];
