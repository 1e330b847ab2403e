/** Downloads a backup from one node. */
import type { StatusObject } from '@grpc/grpc-js';
import loadGrpc from '../wire/grpc-internals/load-grpc.cjs';
import type { SaveSnapshotRequest, SaveSnapshotResponse } from '../wire/generated/v1.js';
import { SAVE_SNAPSHOT_METHOD } from '../wire/public/methods.js';
import { onAbort } from './abort.js';
import { errorFromFailure, errorWith, type FencepostError } from './errors.js';
import { timeoutReason } from './rpc/channel.js';
import { GrpcConnection } from './rpc/connection.js';
import { replyFor } from './rpc/status.js';
import type { Security } from './rpc/tls.js';

export type { SaveSnapshotResponse };

/** The settings of one download. */
export interface Download extends SaveSnapshotRequest {
  readonly security: Security;
  /** The longest wait for the next piece, in milliseconds. The whole download may take longer. */
  readonly timeoutMs: number;
  /** Ends the download with the error ABORTED. */
  readonly signal: AbortSignal;
}

const NOT_DONE = { outcome: 'not-done' } as const;

/**
 * Yields the pieces of a backup from the node at `endpoint`, no faster than they are taken. It ends normally only if
 * the node reported success, and throws a `FencepostError` otherwise.
 */
export async function* downloadBackup(endpoint: string, download: Download): AsyncGenerator<SaveSnapshotResponse> {
  const { security, timeoutMs, signal, local } = download;
  const connection = new GrpcConnection(endpoint, security);
  const { path, requestSerialize, responseDeserialize } = SAVE_SNAPSHOT_METHOD;
  const stream = connection
    .link()
    .client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, { local });
  // The iterator removes its listener at the end, and cancelling the stream then reports one more error.
  stream.on('error', () => undefined);
  let cancelled: FencepostError | undefined;
  const cancel = (why: FencepostError): void => {
    cancelled ??= why;
    stream.cancel();
  };
  const abort = (): void => {
    cancel(errorWith('ABORTED', 'the command was interrupted', NOT_DONE));
  };
  const timeOut = (): void => {
    cancel(
      errorWith('UNREACHABLE', `${endpoint}: ${timeoutReason(timeoutMs, connection.connectingPhase())}`, NOT_DONE),
    );
  };
  const unsubscribe = onAbort(signal, abort);
  if (signal.aborted) abort();
  let timer = setTimeout(timeOut, timeoutMs);
  try {
    for await (const piece of stream) {
      clearTimeout(timer);
      yield piece as SaveSnapshotResponse;
      timer = setTimeout(timeOut, timeoutMs);
    }
  } catch (error) {
    throw cancelled ?? errorOf(error as StatusObject, endpoint, timeoutMs);
  } finally {
    clearTimeout(timer);
    unsubscribe();
    stream.cancel();
    connection.close();
  }
}

function errorOf(status: StatusObject, endpoint: string, timeoutMs: number): FencepostError {
  if (status.code === loadGrpc().status.UNIMPLEMENTED) {
    const text = `${endpoint} does not serve backups: upgrade that node, or check that it is a Fencepost client address`;
    return errorWith('UNEXPECTED_ANSWER', text, NOT_DONE);
  }
  const reply = replyFor(status, true, timeoutMs);
  if (reply.type === 'failure') return errorFromFailure({ ...reply.failure, ...NOT_DONE }, endpoint);
  return errorWith(
    reply.type === 'noResponse' ? 'UNREACHABLE' : 'UNEXPECTED_ANSWER',
    `${endpoint}: ${reply.why}`,
    NOT_DONE,
  );
}
