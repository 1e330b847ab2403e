/** `fencepost snapshot save`. */
import { performance } from 'node:perf_hooks';
import { type BackupPiece, downloadBackup } from '../../client/backup.js';
import { FencepostError } from '../../client/errors.js';
import { bearerSource } from '../../client/rpc/bearer-source.js';
import { withBearer } from '../../client/rpc/bearer.js';
import { securityOf } from '../../client/rpc/tls.js';
import { type VerifiedBackup, writeBackup } from '../../node/backup/files.js';
import { onStopSignals } from '../../node/signals.js';
import type { ConnectionSettings } from '../endpoints.js';
import type { Io } from '../io.js';
import { printable } from '../printable.js';
import { sizeOf } from './views.js';

const PROGRESS_MS = 1_000;

/**
 * Saves a backup as `file`, from the first endpoint that sends a whole one. If all fail, throws the error of the last
 * node that responded. Progress and the failures of the other endpoints go to standard error.
 */
export async function saveBackup(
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
  const security = withBearer(securityOf(connection.tls), bearerSource(connection.bearer));
  const download = { security, timeoutMs, local, signal: interrupted.signal };
  let best: FencepostError | undefined;
  try {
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
  if (best?.code === 'NO_LEADER') io.err("Without a leader, --local saves one node's own state, which may be stale.");
  throw best ?? new Error('there is no endpoint');
}

async function* withProgress(io: Io, endpoint: string, pieces: AsyncIterable<BackupPiece>): AsyncGenerator<Uint8Array> {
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
