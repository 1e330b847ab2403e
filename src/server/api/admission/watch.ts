/**
 * Handles Watch calls as fast as the client reads. Only one message is in flight at a time, and the port
 * reports it as sent when flow control has released it. A client that does not read holds only one message.
 */
import type { Failure } from '../../../base/errors.js';
import { parseWatch, type UnvalidatedWatchRequest, WATCH_METHOD } from '../../../wire/public/watch.js';
import type { ChangeView, WatchMessage, WatchUpdate } from '../../../base/watch.js';
import { type Action, endsWithName } from '../../../core/replica/access/policy.js';
import type { Admission } from './admission.js';
import { type StreamCall, type StreamMethod, UNEXPECTED, whenDismissed } from './call.js';
import { type HandlerContext, notFormed, type Session } from './session.js';

/** Creates `Watch`. Its handler never throws: unexpected errors are reported and end the stream as INTERNAL. */
export function watchMethod(
  admission: Admission,
  context: HandlerContext,
): StreamMethod<UnvalidatedWatchRequest, WatchMessage> {
  const serve = (session: Session, call: StreamCall<WatchMessage>, request: UnvalidatedWatchRequest): void => {
    try {
      const error = open(context, session, call, request);
      if (error !== undefined) call.fail(error);
    } catch (error) {
      admission.report(error);
      call.fail(UNEXPECTED);
    }
  };
  return { kind: 'serverStream', codec: WATCH_METHOD, serve: admission.streamHandler('Watch', serve) };
}

/** Opens the watch, or returns why it is rejected. */
function open(
  context: HandlerContext,
  session: Session,
  call: StreamCall<WatchMessage>,
  request: UnvalidatedWatchRequest,
): Failure | undefined {
  const parsed = parseWatch(request);
  if ('problems' in parsed) return session.invalid(parsed.problems);
  const action: Action = { type: 'watch', prefix: parsed.ok.prefix };
  const denial = session.check(action);
  if (denial !== undefined) return denial;
  if (!context.watches.attached) return notFormed(context);
  const mayMatchSiblings = endsWithName(action.prefix);
  const id = context.watches.open(session.principal, parsed.ok, {
    send: (message, sent) => {
      const update = mayMatchSiblings ? readablePart(message.update, session) : message.update;
      // The watch ends if its connection has too many unread responses.
      const overload = update.type === 'events' ? call.account?.overload('not-done') : undefined;
      if (overload === undefined) call.send({ update, header: session.headerFor(message.header) }, sent);
      else call.fail(overload);
    },
    end: (error) => {
      if (error === undefined) call.end();
      else call.fail(error);
    },
  });
  const end = (error: Failure): void => {
    context.watches.close(id);
    call.fail(error);
  };
  session.whenDenied(call, action, end);
  whenDismissed(call, end);
  call.onClose(() => {
    context.watches.close(id);
  });
  return undefined;
}

/** A watch of the granted domain `billing` also matches `billing-secret`, whose events the caller must not get. */
function readablePart(update: WatchUpdate, session: Session): WatchUpdate {
  if (update.type !== 'events') return update;
  const isReadable = (event: ChangeView): boolean => session.mayRead(domainOf(event));
  if (update.events.every(isReadable)) return update;
  const events = update.events.filter(isReadable);
  return events.length === 0 ? { type: 'progress' } : { type: 'events', events };
}

function domainOf(event: ChangeView): string {
  if (event.type === 'queueChanged') return event.domain;
  return event.type === 'granted' ? event.lease.domain : event.ended.lease.domain;
}
