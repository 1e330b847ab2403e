/**
 * Acquires a lease. The client repeats the Acquire call with one request id until it is granted or the wait ends. A
 * grant is either returned to the caller or withdrawn, never both.
 */
import type { Call, EndReason, Header, LeaseView, NotGranted } from '../../base/api.js';
import { nameOf } from '../../base/domain.js';
import type { Domain, RequestId } from '../../base/ids.js';
import { ACQUIRE_PAUSE_MS, FIRST_WARNING_MS, POLL_TIMEOUT_MS, WITHDRAW_MS } from '../../base/protocol-times.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { elapsedMs, type Moment, type Timeline } from '../clock.js';
import { AbortedError, ClosedError, ClusterError, type FencepostError, UnexpectedAnswerError } from '../errors.js';
import type { LazyAbort } from '../lazy-abort.js';
import type { AcquireSettings } from '../options.js';
import { pause } from '../pause.js';
import type { CallOutcome, OpenCall } from '../rpc/open-call.js';
import type { Transport } from '../rpc/retry.js';
import type { Runtime } from '../runtime.js';
import { leftMs } from './deadline.js';
import type { FirstHeader } from './first-header.js';
import { acquireCall, ignoredOption, ignoredOptionError, type RequestIdentity, unsentError } from './request.js';
import type { WarnOfWait } from './wait-warnings.js';

/** A granted lease. The call that last confirmed it was sent at `sentAt`. */
export interface Granted {
  readonly type: 'granted';
  readonly lease: LeaseView;
  readonly header: Header;
  readonly sentAt: Moment;
}

/** The dependencies of {@link acquire}. */
export interface AcquirePorts {
  readonly transport: Transport;
  readonly firstHeader: FirstHeader;
  readonly timeline: Timeline;
  readonly runtime: Runtime;
  readonly holder: string;
  readonly callTimeoutMs: number;
  readonly warnOfWait: WarnOfWait;
  /** Registers work that continues after the caller has its result. `close` waits briefly for such work. */
  readonly background: (work: Promise<unknown>) => void;
}

/** One call of {@link acquire}. */
export interface Acquisition {
  readonly settings: Omit<AcquireSettings, 'signal'> & { readonly lifelineId?: RequestId };
  /** Aborts when the caller's signal does, or when the client is closed. */
  readonly abort: LazyAbort;
  /** Called with each error after which a waiting acquire retries. It replaces the warning. */
  readonly retrying: ((error: FencepostError) => void) | undefined;
  /** Whether a full quota ends the retries of a call. */
  readonly yieldsToQuota: boolean;
}

/** The result of one request id. `again` means that this id can no longer be granted, so a new id is needed. */
type Attempt =
  | Granted
  | NotGranted
  | { readonly type: 'again'; readonly error: FencepostError; readonly seen: Revision };

/** Requests a lease, and waits in the queue for up to `settings.waitMs`. Throws {@link FencepostError}. */
export async function acquire(ports: AcquirePorts, acquisition: Acquisition): Promise<Granted | NotGranted> {
  const { settings, abort } = acquisition;
  const startMs = ports.timeline.monotonicMs();
  const waitedMs = (): number => ports.timeline.monotonicMs() - startMs;
  /** The hard deadline of the whole acquire. */
  const endsAtMs = startMs + settings.waitMs + ports.callTimeoutMs;
  if (ports.transport.seenRevision === ZERO_REVISION) await readHeader(ports, acquisition, waitedMs);
  let seen = ZERO_REVISION;
  for (;;) {
    throwIfAborted(abort);
    const { seenRevision } = ports.transport;
    const attempt = await acquireWithId(ports, acquisition, endsAtMs, {
      requestId: ports.runtime.newRequestId(),
      seenRevision: seen > seenRevision ? seen : seenRevision,
      waitMs: Math.ceil(Math.max(0, settings.waitMs - waitedMs())),
    });
    if (attempt.type === 'notGranted') return withWaitOverReason(attempt, settings.waitMs, waitedMs());
    if (attempt.type !== 'again') return attempt;
    if (ports.timeline.monotonicMs() >= endsAtMs) throw attempt.error;
    seen = attempt.seen;
    await pauseBriefly(ports, abort);
  }
}

/**
 * If `waitMs` ran out between two attempts, the last attempt does not queue and returns `held` or `cool_down`. This
 * function reports that as `wait_over`.
 */
function withWaitOverReason(rejection: NotGranted, waitMs: number, waitedMs: number): NotGranted {
  const unavailable = rejection.reason === 'held' || rejection.reason === 'cool_down';
  return waitMs > 0 && waitedMs >= waitMs && unavailable ? { ...rejection, reason: 'wait_over' } : rejection;
}

/**
 * Repeats the call with one request id until it is granted, is rejected or has ended. If the id may still hold a lease
 * or a queue position that the caller does not get, it is withdrawn.
 */
async function acquireWithId(
  ports: AcquirePorts,
  { settings, abort, retrying, yieldsToQuota }: Acquisition,
  endsAtMs: number,
  request: RequestIdentity,
): Promise<Attempt> {
  const call = acquireCall(ports.holder, settings, request);
  /** Whether the cluster may have recorded this request id. */
  let known = false;
  /** Whether the last response was `queued`. */
  let queuedNow = false;
  let slackMs = 0;
  const giveBack = (): void => {
    withdraw(ports, settings.domain, request.requestId);
  };
  for (;;) {
    const leftMs = endsAtMs - ports.timeline.monotonicMs();
    const limitMs = Math.max(1, Math.min(ports.callTimeoutMs, leftMs));
    const pollMs = queuedNow ? POLL_TIMEOUT_MS : 0;
    const open = ports.transport.call(call, limitMs, { pollMs, slackMs, yieldsToQuota });
    const outcome = await abortable(open, abort);
    queuedNow = false;
    if (outcome.type === 'failed') {
      const { error, revision } = outcome;
      // A queue position survives a failover, so the same id is retried until the wait ends.
      if (error.retryable && settings.waitMs > 0 && leftMs > limitMs && !abort.aborted) {
        known ||= error.outcome === 'unknown';
        if (retrying === undefined) ports.warnOfWait(settings.domain, error);
        else retrying(error);
        await pauseBriefly(ports, abort);
        continue;
      }
      if (known || error.outcome === 'unknown') giveBack();
      if (error.code === 'REQUEST_TOO_OLD') return { type: 'again', error, seen: revision };
      throw error;
    }
    const { answer, header, sentAt } = outcome;
    switch (answer.outcome.type) {
      case 'queued':
        known = true;
        queuedNow = true;
        slackMs = answer.outcome.slackMs ?? 0;
        if (abort.aborted || leftMs <= limitMs) {
          giveBack();
          throwIfAborted(abort);
          return queuedTooLong(answer.outcome);
        }
        continue;
      case 'notGranted':
        // A delayed copy of the call could be granted later, and no client would hold that lease. This cannot happen
        // after `wait_over`, because the cluster has recorded the request as ended.
        if (answer.outcome.reason !== 'wait_over' && (known || outcome.earlierUnknown)) giveBack();
        return answer.outcome;
      case 'ended':
        return {
          type: 'again',
          error: endedBeforeGrantError(settings.domain, answer.outcome.ended.reason),
          seen: ZERO_REVISION,
        };
      case 'granted': {
        const { lease } = answer.outcome;
        if (
          header === undefined ||
          answer.requestId !== request.requestId ||
          (settings.slots === 1 ? lease.domain : nameOf(lease.domain)) !== settings.domain
        ) {
          giveBack();
          throw new UnexpectedAnswerError(
            `The response to the acquire of ${settings.domain} belongs to another call, or has no header.`,
          );
        }
        const ignored = ignoredOption(settings, lease);
        if (ignored !== undefined) {
          giveBack();
          throw ignoredOptionError(ignored, lease);
        }
        try {
          // The results of one message share its header.
          const isFresh = isRecentlyConfirmed(lease, sentAt, ports.timeline.afterArrival(header));
          const confirmedAt = isFresh ? sentAt : await confirmGrant(ports, lease, sentAt, endsAtMs, abort);
          throwIfAborted(abort);
          if (confirmedAt !== undefined) return { type: 'granted', lease, header, sentAt: confirmedAt };
        } catch (error) {
          giveBack();
          throw error;
        }
        giveBack();
        const lateError = new ClusterError(
          'TIMED_OUT',
          `${lease.domain}: the grant arrived too late to be used, and was withdrawn.`,
          {
            outcome: 'not-done',
          },
        );
        return { type: 'again', error: lateError, seen: ZERO_REVISION };
      }
    }
  }
}

/** The result when the request is still queued at the client's own deadline. */
function queuedTooLong({ position, current }: { position: number; current: LeaseView | undefined }): NotGranted {
  return { type: 'notGranted', reason: 'wait_over', current, queueLength: position, coolDownLeftMs: 0 };
}

/** The error when the request has already ended: the response with its grant was lost, or it left the queue. */
function endedBeforeGrantError(domain: Domain, reason: EndReason): FencepostError {
  return new ClusterError('TIMED_OUT', `${domain}: the request ended (${reason}) before the client received a grant.`, {
    outcome: 'not-done',
  });
}

function isRecentlyConfirmed({ ttlMs }: LeaseView, sentAt: Moment, now: Moment): boolean {
  return elapsedMs(sentAt, now) <= ttlMs / 3;
}

/**
 * Returns the moment from which the grant's safe deadline counts. If the granting call took more than a third of the
 * TTL, the lease is renewed before the caller gets it. Returns undefined if the lease has ended, or if no
 * renewal succeeds before its safe deadline. Throws if a retry cannot help.
 */
async function confirmGrant(
  ports: AcquirePorts,
  lease: LeaseView,
  grantSentAt: Moment,
  endsAtMs: number,
  abort: LazyAbort,
): Promise<Moment | undefined> {
  const { timeline, transport } = ports;
  let sentAt = grantSentAt;
  for (;;) {
    const now = timeline.now();
    if (isRecentlyConfirmed(lease, sentAt, now)) return sentAt;
    const limitMs = Math.min(endsAtMs - now.monotonicMs, leftMs(sentAt, lease.ttlMs, now));
    if (limitMs <= 0) return undefined;
    const ref = lease.share ?? { domain: lease.domain, token: lease.token };
    const outcome = await abortable(transport.call({ type: 'renew', leases: [ref] }, limitMs), abort);
    if (outcome.type === 'failed' && !outcome.error.retryable) throw outcome.error;
    if (outcome.type === 'failed' || outcome.answer.results[0]?.type !== 'live') return undefined;
    // A response that arrives after the safe deadline does not extend it. The next iteration then gives up.
    if (leftMs(sentAt, lease.ttlMs, timeline.now()) > 0) sentAt = outcome.sentAt;
  }
}

/** Reads a response header, so that the client's first request id also has a `seenRevision`. See `FirstHeader`. */
async function readHeader(
  ports: AcquirePorts,
  { settings, abort, retrying }: Acquisition,
  waitedMs: () => number,
): Promise<void> {
  const { domain, waitMs } = settings;
  const limitMs = Math.max(ports.callTimeoutMs, waitMs);
  const isLongWait = waitMs > ports.callTimeoutMs;
  let warnAfterMs = retrying === undefined && isLongWait ? FIRST_WARNING_MS : Infinity;
  for (;;) {
    const read = ports.firstHeader.read(domain, Math.min(warnAfterMs, ports.callTimeoutMs, limitMs - waitedMs()));
    warnAfterMs = Infinity;
    const outcome = await abortable(read, abort);
    if (outcome.type === 'answer') return;
    // A shared read has the timeout of the acquire that started it, which may end before ours.
    if (read.joined && !abort.aborted && waitedMs() < ports.callTimeoutMs) continue;
    // `waitMs` also covers a cluster that has not started yet.
    if (outcome.error.retryable && isLongWait && waitedMs() + ACQUIRE_PAUSE_MS < waitMs) {
      if (retrying === undefined) ports.warnOfWait(domain, outcome.error);
      else retrying(outcome.error);
      await pauseBriefly(ports, abort);
      throwIfAborted(abort);
      continue;
    }
    throw unsentError(outcome.error);
  }
}

/** Withdraws the request in the background. This ends its lease or wait, and prevents a later grant. */
function withdraw(ports: AcquirePorts, domain: Domain, requestId: RequestId): void {
  ports.background(ports.transport.call({ type: 'withdraw', domain, requestId }, WITHDRAW_MS.typescript).result);
}

/** Returns the result of `open`, and cancels it on an abort. An acquire waits for one call at a time. */
function abortable<C extends Call>(open: OpenCall<C>, abort: LazyAbort): Promise<CallOutcome<C>> {
  abort.onAbort = () => {
    open.cancel(abortedError(abort.reason));
  };
  if (abort.aborted) abort.onAbort();
  return open.result;
}

function pauseBriefly({ runtime }: AcquirePorts, { signal }: LazyAbort): Promise<void> {
  return pause(runtime.timers, ACQUIRE_PAUSE_MS * (0.5 + runtime.random() / 2), signal);
}

function throwIfAborted({ aborted, reason }: LazyAbort): void {
  if (aborted) throw abortedError(reason);
}

/** Returns the error for an acquire that was aborted with `reason`. */
export function abortedError(reason: unknown): FencepostError {
  if (reason instanceof ClosedError) return reason;
  return new AbortedError('The acquire was aborted by its signal; any grant is withdrawn.', {
    cause: reason,
  });
}
