/**
 * Handles Watch calls at the pace at which the client reads. Only one message is in flight at a time, and gRPC reports
 * it as sent when HTTP/2 flow control has released it. A client that does not read therefore holds only one message.
 */
import type { ServerWritableStream } from '@grpc/grpc-js';
import { failure, type Failure } from '../../base/errors.js';
import type { WatchId } from '../../replica/types.js';
import { parseWatch, type UnvalidatedWatchRequest, type WatchMessage } from '../../wire/public/watch.js';
import type { Action } from '../access/policy.js';
import { callStatusOf, UNEXPECTED } from '../grpc/errors.js';
import type { AccountOf } from '../grpc/http2.js';
import { type HandlerContext, notFormed } from './unary.js';

type Stream = ServerWritableStream<UnvalidatedWatchRequest, WatchMessage>;

/** Creates the handler of `Watch`. It never throws: unexpected errors go to `report` and end the stream as INTERNAL. */
export function createWatchHandler(
  context: HandlerContext,
  accountOf: AccountOf,
  report: (error: unknown) => void,
): (stream: Stream) => void {
  return (stream) => {
    const end = (error: Failure | undefined): void => {
      // grpc-js sends the messages that were already written before this status.
      if (error === undefined) stream.end();
      else stream.emit('error', callStatusOf(error));
    };
    const parsed = parseWatch(stream.request);
    let id: WatchId | undefined;
    const close = (): void => {
      if (id !== undefined) context.watches.close(id);
    };
    const action: Action = 'ok' in parsed ? { type: 'watch', prefix: parsed.ok.prefix } : { type: 'invalidRequest' };
    const principal = context.access.admitStream(stream, action, (denial) => {
      close();
      end(denial);
    });
    if (principal === undefined) return;
    if ('problems' in parsed) {
      end(failure('INVALID_REQUEST', parsed.problems.join('; ')));
      return;
    }
    if (!context.watches.attached) {
      end(notFormed(context));
      return;
    }
    try {
      id = context.watches.open(principal, parsed.ok, {
        send: (message, sent) => {
          // The watch ends if its connection has too many unread responses.
          const overload = message.update.type === 'events' ? accountOf(stream)?.overload('not-done') : undefined;
          if (overload !== undefined) {
            end(overload);
            return;
          }
          stream.write(message, (error?: Error | null) => {
            if (error === undefined || error === null) sent();
          });
        },
        end,
      });
      // Always emitted exactly once: after the trailers, or when the client or the connection has gone.
      stream.once('cancelled', close);
    } catch (error) {
      report(error);
      end(UNEXPECTED);
    }
  };
}
