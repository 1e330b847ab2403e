/**
 * Handles SaveSnapshot calls as fast as the client reads. The next piece is read from the disk only after
 * HTTP/2 flow control has released the previous one, so a call holds one piece in memory.
 */
import type { Call } from '../../../base/api.js';
import { failure, type Failure } from '../../../base/errors.js';
import type { Domain } from '../../../base/ids.js';
import type { Revision } from '../../../base/revision.js';
import type { CallResult, Principal } from '../../../core/replica/types.js';
import type { SaveSnapshotRequest, SaveSnapshotResponse } from '../../../wire/generated/v1.js';
import { SAVE_SNAPSHOT_METHOD } from '../../../wire/public/methods.js';
import { BACKUP_DOMAIN } from '../../../base/domain.js';
import type { Admission } from './admission.js';
import { type StreamCall, type StreamMethod, UNEXPECTED } from './call.js';
import { type HandlerContext, notFormed, type Session } from './session.js';

/** The order for one backup. */
export interface BackupOrder {
  readonly by: Principal;
  /** The revision that the backup must include, or undefined if the latest snapshot will do. */
  readonly atLeast: Revision | undefined;
  /** Aborts when the call has ended. */
  readonly signal: AbortSignal;
}

/** Produces a backup file piece by piece. It throws {@link BackupFailed} for a failure that the client should see. */
export type BackupSource = (order: BackupOrder) => AsyncIterable<SaveSnapshotResponse>;

/** Ends a SaveSnapshot call with `failure`. */
export class BackupFailed extends Error {
  override readonly name = 'BackupFailed';
  readonly failure: Failure;

  constructor(reason: Failure) {
    super(reason.message);
    this.failure = reason;
  }
}

/** An open backup keeps LevelDB from deleting old files, so the number of backups and their idle time are limited. */
const MAX_BACKUPS = 2;
const STALL_MS = 60_000;
/** The time limit for learning the current revision from the leader. */
const READ_MS = 5_000;
/** The response to a linearizable read has a revision that covers every acknowledged change. Any domain will do. */
const READ: Call = { type: 'get', domain: BACKUP_DOMAIN as Domain, freshness: 'linearizable' };

type Stream = StreamCall<SaveSnapshotResponse>;

interface Request {
  readonly message: SaveSnapshotRequest | undefined;
}

/** Creates `SaveSnapshot`. Its handler never throws: unexpected errors are reported and become INTERNAL. */
export function backupMethod(
  admission: Admission,
  context: HandlerContext,
  source: BackupSource,
): StreamMethod<Request, SaveSnapshotResponse> {
  let open = 0;
  const serve = (session: Session, stream: Stream, { message: request }: Request): void => {
    const ended = new AbortController();
    const { signal } = ended;
    const end = (error: Failure | undefined): void => {
      if (signal.aborted) return;
      ended.abort();
      if (error === undefined) stream.end();
      else stream.fail(error);
    };
    stream.onClose(() => {
      ended.abort();
    });
    const by = session.principal;
    const send = async (local: boolean): Promise<void> => {
      session.whenDenied(stream, { type: 'saveSnapshot' }, end);
      open++;
      try {
        const atLeast = local ? undefined : await currentRevision(context, by, signal);
        for await (const piece of source({ by, atLeast, signal })) await write(stream, piece, signal);
      } finally {
        open--;
      }
      end(undefined);
    };
    const denial = session.check({ type: 'saveSnapshot' });
    if (denial !== undefined) end(denial);
    else if (request === undefined) end(failure('INVALID_REQUEST', 'the request is not a SaveSnapshotRequest'));
    else if (!context.calls.attached) end(notFormed(context));
    else if (open >= MAX_BACKUPS)
      end(failure('OVERLOADED', `node ${context.node} is already sending ${MAX_BACKUPS} backups`));
    else
      send(request.local).catch((error: unknown) => {
        if (error instanceof BackupFailed) end(error.failure);
        else if (!signal.aborted) {
          admission.report(error);
          end(UNEXPECTED);
        }
      });
  };
  return { kind: 'serverStream', codec: SAVE_SNAPSHOT_METHOD, serve: admission.streamHandler('SaveSnapshot', serve) };
}

async function currentRevision({ calls }: HandlerContext, by: Principal, signal: AbortSignal): Promise<Revision> {
  const result = await unlessAborted<CallResult>(signal, (resolve) => {
    const id = calls.open(by, READ_MS, READ, {
      onResult: (_, received) => {
        resolve(received);
      },
    });
    return () => {
      calls.cancel(id);
    };
  });
  if (result.type === 'answer') return result.revision;
  throw new BackupFailed(result.type === 'failure' ? result.failure : failure('NO_LEADER', 'no leader responded'));
}

async function write(stream: Stream, piece: SaveSnapshotResponse, signal: AbortSignal): Promise<void> {
  const sent = await unlessAborted<boolean>(signal, (resolve) => {
    const timer = setTimeout(resolve, STALL_MS, false);
    stream.send(piece, () => {
      resolve(true);
    });
    return () => {
      clearTimeout(timer);
    };
  });
  if (!sent) throw new BackupFailed(failure('TIMED_OUT', `the client read nothing for ${STALL_MS / 1_000} s`));
}

/** Waits for what `start` resolves, and rejects if `signal` aborts first. The function that `start` returns cleans up. */
async function unlessAborted<T>(signal: AbortSignal, start: (resolve: (value: T) => void) => () => void): Promise<T> {
  signal.throwIfAborted();
  let cleanUp = (): void => undefined;
  let abort = (): void => undefined;
  try {
    return await new Promise<T>((resolve, reject) => {
      abort = () => {
        reject(new Error('the call has ended'));
      };
      signal.addEventListener('abort', abort);
      cleanUp = start(resolve);
    });
  } finally {
    signal.removeEventListener('abort', abort);
    cleanUp();
  }
}
