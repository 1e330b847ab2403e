/** The holder's handle of a lease. */
import type { EndedView } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { clusterIssuer } from '../../base/issuer.js';
import { serializable } from '../../base/json.js';
import type { RunView } from '../../base/schedules.js';
import type { WorkEnd } from '../../base/work-outcome.js';
import { ClosedError, type FencepostError, LeaseLostError } from '../errors.js';
import { LazyAbort } from '../lazy-abort.js';
import type { AcquireSettings } from '../options.js';
import { endInfo } from '../views.js';
import type { Granted } from './acquire.js';
import { reportEnd } from './events.js';
import type { TrackedLease, Renewer } from './renewer.js';
import { isHeld, type LossCause } from './state.js';
import type { Lease } from './types.js';

export type { Lease };

/** The dependencies of a lease handle. */
export interface LeasePorts {
  readonly renewer: Renewer;
  /** Sends Release and retries for at most one TTL. Never rejects. */
  sendRelease(tracked: TrackedLease): Promise<void>;
  /** Warns of a loss if no logger has got its event. */
  readonly warnOfLoss: (error: LeaseLostError) => void;
  /** Registers work that no caller awaits. `close` waits briefly for such work. */
  readonly background: (work: Promise<unknown>) => void;
}

/** The key under which a handle keeps the sources of its accessors. The property is not enumerable. */
const SOURCES = Symbol('sources');

interface WithSources {
  readonly [SOURCES]: {
    /** A function hides the private fields from a proxy that wraps nested objects. */
    readonly abort: () => LazyAbort;
    readonly state: () => Lease['state'];
    readonly tracked: TrackedLease;
    readonly renewer: () => Renewer;
    readonly progressTimeoutMs: number;
    readonly run: RunView | undefined;
  };
}

// The accessors are own properties, so that `{ ...lease }` copies their values. All handles share the two functions,
// because V8 stores an object that has getters of its own as a hash table, and keeps those getters until a full GC.
const SIGNAL: PropertyDescriptor = {
  configurable: true,
  enumerable: true,
  get(this: WithSources) {
    return this[SOURCES].abort().signal;
  },
  // Only the type is read-only. A JavaScript program may assign a combined signal, as it can on a plain object.
  set(this: WithSources, value: unknown) {
    Object.defineProperty(this, 'signal', { configurable: true, enumerable: true, writable: true, value });
  },
};
const STATE: PropertyDescriptor = {
  configurable: true,
  enumerable: true,
  get(this: WithSources) {
    return this[SOURCES].state();
  },
};

/** Starts to renew a granted lease and returns its handle. */
export function holdLease(ports: LeasePorts, granted: Granted, settings: AcquireSettings): Lease {
  const { coolDownMs, progressTimeoutMs } = settings;
  const abort = new LazyAbort();
  const { lease, header } = granted;
  const token = BigInt(lease.token);
  let releasing: Promise<void> | undefined;
  const onLost = (cause: LossCause): void => {
    // The last renewal may have succeeded although its response was lost. Release, so that the next holder need not
    // wait for the expiry. A lease with a cool-down must expire instead, because only an expiry starts the cool-down
    // that lets unfinished work end.
    if (cause.type !== 'ended' && coolDownMs === 0) {
      tracked.workEnd = { outcome: cause.type === 'no_progress' ? 'no_progress' : 'abandoned' };
      ports.background(ports.sendRelease(tracked));
    }
    const ownCause = cause.type === 'no_progress' ? cause.type : undefined;
    const error = new LeaseLostError(lease.domain, token, endOf(cause), tracked.denial, ownCause);
    if (tracked.selfReporting !== true) ports.warnOfLoss(error);
    abort.abort(error);
  };
  const tracked = ports.renewer.track(lease, lease.ttlMs, granted.sentAt, onLost, settings);
  const state = (): Lease['state'] => ports.renewer.check(tracked).type;
  const handle: Omit<Lease, 'signal' | 'state'> = {
    domain: lease.domain,
    token,
    holder: lease.holder,
    metadata: Object.fromEntries(lease.metadata),
    ttlMs: lease.ttlMs,
    grantedAt: new Date(lease.grantedAtUnixMs),
    cluster: header.cluster,
    issuer: clusterIssuer(header.cluster),
    incarnation: header.incarnation,
    isHeld: () => isHeld(ports.renewer.check(tracked)),
    check() {
      const current = ports.renewer.check(tracked);
      if (abort.aborted) throw abort.reason;
      if (isHeld(current)) return;
      const cause = current.type === 'released' ? 'released' : 'jeopardy';
      throw new LeaseLostError(lease.domain, token, undefined, undefined, cause);
    },
    leftMs: () => ports.renewer.leftMs(tracked),
    progress() {
      if (tracked.hungAtMs < Infinity) ports.renewer.progress(tracked, progressTimeoutMs);
    },
    reportFailure,
    release() {
      releasing ??= ports.renewer.release(tracked)
        ? ports.sendRelease(tracked)
        : (tracked.work?.end?.() ?? Promise.resolve());
      return releasing;
    },
    [Symbol.asyncDispose]: dispose,
  };
  if (lease.shared) Object.assign(handle, { shared: true });
  // A proxy may wrap the value of a property only if the property is configurable.
  const sources: WithSources[typeof SOURCES] = {
    abort: () => abort,
    state,
    tracked,
    renewer: () => ports.renewer,
    progressTimeoutMs,
    run: lease.run,
  };
  Object.defineProperty(handle, SOURCES, { configurable: true, value: sources });
  Object.defineProperty(handle, 'signal', SIGNAL);
  Object.defineProperty(handle, 'state', STATE);
  return serializable(handle as Lease);
}

/** Returns the attempt that the lease of a scheduled acquire is for. */
export function runOf(lease: Lease): RunView {
  const { run } = sourcesOf(lease);
  assert(run !== undefined, 'a lease without a run was granted for a schedule');
  return run;
}

/** Whether the holder has reported a failure of the work under `lease`. */
export function hasFailed(lease: Lease): boolean {
  return sourcesOf(lease).tracked.workEnd !== undefined;
}

/** Returns the error with which a node denied a renewal of `lease`, if none has succeeded since. */
export function renewalDenialOf(lease: Lease): FencepostError | undefined {
  return sourcesOf(lease).tracked.denial;
}

/**
 * Records that work runs until the release of `lease`, so that a close waits for it. `stopSignal` says which signal
 * the work watches. A close aborts the lease's signal only for work that has no other.
 */
export function beginWork(lease: Lease, stopSignal: 'lease' | 'own'): void {
  // A program's test may replace `acquire` with a function that returns its own object.
  if (!(SOURCES in lease)) return;
  const { abort, tracked } = sourcesOf(lease);
  const stop = (): void => {
    // Programs rely on the class of this signal's reason.
    const error = new LeaseLostError(lease.domain, lease.token, undefined, new ClosedError('The client was closed.'));
    const message = `The lease of ${lease.domain} under token ${lease.token} is lost: the client was closed. Stop its work.`;
    abort().abort(Object.assign(error, { stack: error.stack?.replace(error.message, message), message }));
  };
  tracked.work = { stop: stopSignal === 'lease' ? stop : undefined };
  // The close may have come between the grant and this call.
  if (tracked.state.type === 'released') tracked.work.stop?.();
}

/** Suspends the progress timeout of `lease` until {@link restartProgress}. */
export function suspendProgress(lease: Lease): void {
  if (!(SOURCES in lease)) return;
  const { renewer, tracked } = sourcesOf(lease);
  renewer().progress(tracked, Infinity);
}

/** Starts the progress timeout of `lease` again, if it has one. */
export function restartProgress(lease: Lease): void {
  if (!(SOURCES in lease)) return;
  const { renewer, tracked, progressTimeoutMs } = sourcesOf(lease);
  if (progressTimeoutMs > 0) renewer().progress(tracked, progressTimeoutMs);
}

/** Whether `lease` was lost to its progress timeout. */
export function hasHung(lease: Lease): boolean {
  const { state } = sourcesOf(lease).tracked;
  return state.type === 'lost' && state.cause.type === 'no_progress';
}

/** Sends the later events of `lease` to `reporter`. */
export function attachReporter(lease: Lease, reporter: NonNullable<TrackedLease['reporter']>): void {
  const { tracked } = sourcesOf(lease);
  tracked.reporter = reporter;
  // The code that heard of the grant may already have ended the lease.
  reportEnd(tracked);
}

/** Calls `work` in the context that the client's listener chooses for `lease`. */
export function runUnder<T>(lease: Lease | undefined, work: () => Promise<T> | T): Promise<T> | T {
  const reporter = reporterOf(lease);
  return reporter === undefined ? work() : reporter.aroundWork(work);
}

/** Sets or clears what the release of `lease` says about its work. */
export function setWorkEnd(lease: Lease | undefined, end: WorkEnd | undefined): void {
  if (lease !== undefined && SOURCES in lease) sourcesOf(lease).tracked.workEnd = end;
}

/** Sets or clears the work's error. The listener gets it with the end of `lease`, and the cluster gets only the outcome. */
export function setWorkFailure(lease: Lease | undefined, failure: { readonly error: unknown } | undefined): void {
  const reporter = reporterOf(lease);
  if (reporter !== undefined) reporter.failure = failure;
  setWorkEnd(lease, failure && { outcome: 'failed' });
}

function reporterOf(lease: Lease | undefined): TrackedLease['reporter'] {
  return lease !== undefined && SOURCES in lease ? sourcesOf(lease).tracked.reporter : undefined;
}

/** Throws the reason of the lease's signal if it has aborted, without creating that signal. */
export function throwIfStopped(lease: Lease): void {
  const abort = sourcesOf(lease).abort();
  if (abort.aborted) throw abort.reason;
}

/** Returns what a Release of `lease` must name. For a reader, that is its share. */
export function releaseRefOf(lease: Lease): TrackedLease['ref'] {
  return sourcesOf(lease).tracked.ref;
}

/** Ends `lease` now, as its progress timeout would. */
export function giveUp(lease: Lease): void {
  const { renewer, tracked } = sourcesOf(lease);
  renewer().progress(tracked, 0);
  renewer().check(tracked);
}

/** Turns off the default warnings about the loss of `lease`, because the caller reports it. */
export function markSelfReporting(lease: Lease): void {
  sourcesOf(lease).tracked.selfReporting = true;
}

/** Whether {@link markSelfReporting} was called. */
export function isSelfReporting(lease: Lease): boolean {
  return sourcesOf(lease).tracked.selfReporting === true;
}

/** How each lease had ended whose release came too late. */
const endsBeforeRelease = new WeakMap<TrackedLease, EndedView>();

/** Records that the cluster had already ended the lease when its release arrived. */
export function noteEndBeforeRelease(tracked: TrackedLease, ended: EndedView): void {
  endsBeforeRelease.set(tracked, ended);
}

/** Returns the loss that the release of `lease` has revealed, if any. */
export function lossBeforeRelease(lease: Lease): LeaseLostError | undefined {
  const ended = endsBeforeRelease.get(sourcesOf(lease).tracked);
  return ended === undefined ? undefined : new LeaseLostError(lease.domain, lease.token, endInfo(ended));
}

function sourcesOf(lease: Lease): WithSources[typeof SOURCES] {
  return (lease as Lease & WithSources)[SOURCES];
}

function reportFailure(this: Lease, error: unknown): void {
  setWorkFailure(this, { error });
}

function dispose(this: Lease): Promise<void> {
  return this.release();
}

function endOf(cause: LossCause): ReturnType<typeof endInfo> | undefined {
  const ended: EndedView | undefined = cause.type === 'ended' ? cause.ended : undefined;
  return ended === undefined ? undefined : endInfo(ended);
}
