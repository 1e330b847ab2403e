/** Produces a backup from a running node's latest durable snapshot. The snapshot is read from the disk, not the heap. */
import { setTimeout as sleep } from 'node:timers/promises';
import { assert } from '../../base/assert.js';
import { failure } from '../../base/errors.js';
import { SNAPSHOT_CHUNK_BYTES } from '../../base/limits.js';
import type { State } from '../../core/lease/state.js';
import { type SnapshotReader, type Store, StoreDamaged, type StoredChunk } from '../../core/replica/ports.js';
import type { Context } from '../../core/replica/state.js';
import type { Event } from '../../core/replica/types.js';
import { BackupFailed, type BackupOrder, type BackupSource } from '../api/admission/backup.js';
import { BackupEncoder, type BackupHeader } from '../storage/format/backup.js';
import type { SaveSnapshotResponse } from '../../wire/generated/v1.js';
import { encodeBackupSummary } from '../../wire/record/cluster.js';
import type { Log } from '../log/log.js';
import { revisionOfSnapshot } from './revisions.js';

/** A node that needs this long to save a revision is far behind the leader. */
const CATCH_UP_MS = 30_000;
const POLL_MS = 20;
/** A node that waits sends an empty piece this often, so that the client does not take it for unreachable. */
const KEEP_ALIVE_MS = 2_000;
/** One record may be larger than a chunk, and stock gRPC clients reject a message of 4 MiB. */
const MAX_PIECE_BYTES = 1024 * 1024;

interface RunningNode {
  readonly store: Store;
  readonly context: Context;
  readonly dispatch: (event: Event) => void;
}

/** Creates the source of a node's backups. `running` returns both values once the replica has started. */
export function backupSource(
  log: Log,
  dispatch: (event: Event) => void,
  running: () => { readonly store: Store | undefined; readonly context: Context | undefined },
): BackupSource {
  return async function* (order) {
    const { store, context } = running();
    assert(store !== undefined && context !== undefined, 'a backup was requested before the replica started');
    try {
      yield* backup(log, { store, context, dispatch }, order);
    } catch (error) {
      if (!(error instanceof StoreDamaged)) throw error;
      const text = `the disk of node ${context.options.self.node} is damaged (${error.message})`;
      throw new BackupFailed(failure('DISK_DAMAGED', text));
    }
  };
}

async function* backup(log: Log, node: RunningNode, order: BackupOrder): AsyncGenerator<SaveSnapshotResponse> {
  const { context } = node;
  const { reader, first } = yield* openCurrent(node, order);
  try {
    const header = headerOf(context, first, order);
    const { revision, origin } = header;
    log.audit('sending a backup', { by: order.by.name, revision, origin });
    yield* pieces(header, first, reader, estimateRecords(context.lease));
  } finally {
    await reader.close();
  }
}

/** Opens the latest snapshot, as soon as it includes the revision of the order. */
async function* openCurrent(
  { store, context, dispatch }: RunningNode,
  { atLeast, signal }: BackupOrder,
): AsyncGenerator<SaveSnapshotResponse, { readonly reader: SnapshotReader; readonly first: StoredChunk }> {
  const { genesis, options } = context;
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const reader = store.openSnapshot();
    let isCurrent = false;
    try {
      // The first record is enough to learn the position.
      const first = await reader.next(0);
      assert(first !== undefined, 'a snapshot has no chunk');
      const revision = revisionOfSnapshot(genesis, first);
      // A member that was added to a restored cluster holds an empty state until its first snapshot arrives.
      const isPlaceholder = genesis.stateDigest !== '' && first.meta.index === genesis.numbering.start;
      isCurrent = revision >= (atLeast ?? 0) && !isPlaceholder;
      if (isCurrent) return { reader, first };
      if (waitedMs >= CATCH_UP_MS) {
        const text = `node ${options.self.node} is still at revision ${revision} after ${CATCH_UP_MS / 1_000} s, behind the cluster; save from another node`;
        throw new BackupFailed(failure('TIMED_OUT', text, { outcome: 'not-done' }));
      }
    } finally {
      if (!isCurrent) await reader.close();
    }
    // A slow disk would otherwise save its next snapshot only after this wait has timed out.
    if (context.lease.revision >= (atLeast ?? 0)) dispatch({ type: 'backupWaits' });
    if (waitedMs > 0 && waitedMs % KEEP_ALIVE_MS === 0)
      yield { data: new Uint8Array(0), records: 0, estimatedRecords: 0 };
    await sleep(POLL_MS, undefined, { signal });
  }
}

function headerOf({ genesis, options }: Context, first: StoredChunk, { atLeast }: BackupOrder): BackupHeader {
  const { addresses } = first.meta.configuration;
  return {
    cluster: genesis.cluster,
    incarnation: genesis.incarnation,
    node: options.self.node,
    origin: atLeast === undefined ? 'local' : 'linearizable',
    revision: revisionOfSnapshot(genesis, first),
    savedAtUnixMs: Date.now(),
    freezeMs: first.summary.grantsFrozen ? genesis.freezeMs : 0,
    // The configuration has addresses only after the first membership change.
    members: addresses.length > 0 ? addresses : options.addresses,
    summary: encodeBackupSummary(first.summary),
    leadUs: genesis.leadUs,
  };
}

async function* pieces(
  header: BackupHeader,
  first: StoredChunk,
  reader: SnapshotReader,
  estimatedRecords: number,
): AsyncGenerator<SaveSnapshotResponse> {
  const encoder = new BackupEncoder();
  let records = 0;
  yield { data: encoder.begin(header), records, estimatedRecords };
  // The reader verifies the table's digest sum before the last chunk, so a damaged table never gets an end frame.
  for (
    let chunk: StoredChunk | undefined = first;
    chunk !== undefined;
    chunk = await reader.next(SNAPSHOT_CHUNK_BYTES)
  ) {
    records += chunk.records.length;
    const frame = encoder.records(chunk.records);
    for (let at = 0; at < frame.length; at += MAX_PIECE_BYTES)
      yield { data: frame.subarray(at, at + MAX_PIECE_BYTES), records, estimatedRecords };
  }
  yield { data: encoder.end(), records, estimatedRecords };
}

/** Counts the records of the applied state, which is up to a second ahead of the snapshot. */
function estimateRecords({ requests, coolDowns, slots }: State): number {
  return requests.open.size + coolDowns.size + slots.size;
}
