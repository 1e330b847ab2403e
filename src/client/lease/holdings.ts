import type { EndedView, LeaseRef, NotGranted } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { LinkedList } from '../../base/collections/linked-list.js';
import { isDenial } from '../../base/errors.js';
import { CRASH_END } from '../../base/lifeline.js';
import { CLOSE_CLEANUP_MS, CLOSE_WORK_MS } from '../../base/protocol-times.js';
import type { ScheduleSpec } from '../../base/schedules.js';
import { follow } from '../abort.js';
import type { Timeline } from '../clock.js';
import { ClosedError, type FencepostError, LeaseLostError, NotGrantedError, throwIfRejected } from '../errors.js';
import { LazyAbort } from '../lazy-abort.js';
import type { OpenLifeline } from '../lifeline/attempts.js';
import { Lifeline } from '../lifeline/lifeline.js';
import { type AcquireOptions, acquireSettings, type ClientSettings } from '../options.js';
import type { Transport } from '../rpc/retry.js';
import type { Runtime } from '../runtime.js';
import { endInfo, leaseInfo } from '../views.js';
import { abortedError, acquire, type AcquirePorts, type Acquisition, type Granted } from './acquire.js';
import { reportEvent, SILENT_LOGGER, warn } from './events.js';
import { FirstHeader } from './first-header.js';
import { holdLease, type Lease, type LeasePorts, noteEndBeforeRelease } from './lease.js';
import { type TrackedLease, Renewer, type RenewReply } from './renewer.js';
import { Reporter } from './reporter.js';
import { waitWarnings, type WarnOfWait } from './wait-warnings.js';

type Retrying = (error: FencepostError) => void;

/** The leases of one client, from the acquire through the renewals to the release. */
export class Holdings {
  readonly warnOfWait: WarnOfWait;
  readonly #settings: ClientSettings;
  readonly #runtime: Runtime;
  readonly #transport: Transport;
  readonly #renewer: Renewer;
  readonly #lifeline: Lifeline | undefined;
  readonly #background = new Set<Promise<unknown>>();
  readonly #acquiring = new LinkedList<{ readonly abort: LazyAbort; readonly work: Promise<unknown> }>();
  readonly #acquirePorts: AcquirePorts;
  readonly #leasePorts: LeasePorts;
  /** Set by `close`. It resolves once the work has been told to stop. */
  #closing: Promise<void> | undefined;

  constructor(
    settings: ClientSettings,
    runtime: Runtime,
    timeline: Timeline,
    transport: Transport,
    openLifeline?: OpenLifeline,
  ) {
    this.#settings = settings;
    this.#runtime = runtime;
    this.#transport = transport;
    this.#renewer = new Renewer({
      timeline,
      timers: runtime.timers,
      random: () => runtime.random(),
      report: (type, tracked) => {
        if (tracked.crashGraceMs > 0) this.#lifeline?.update(tracked);
        reportEvent(settings, type, tracked);
      },
      overdueAfterMs: (renewal) => transport.overdueAfterMs(renewal),
      renew: (leases, dueMs, done) => {
        const overdue = (): void => {
          done({ type: 'failed' });
        };
        throwIfRejected(this.#renewOnce(leases, dueMs, overdue).then(done));
      },
    });
    const { endpoints } = settings;
    // A command reports its own losses, but only the lifeline knows that a crash grace has no effect.
    const lifelineLogger = settings.logger === SILENT_LOGGER ? undefined : settings.logger;
    const warnOfLifeline = (text: string): void => {
      warn(lifelineLogger, runtime, text);
    };
    this.#lifeline =
      openLifeline &&
      new Lifeline({ endpoints, open: openLifeline, runtime, transport, renewer: this.#renewer, warn: warnOfLifeline });
    this.warnOfWait = waitWarnings(runtime.clocks, this.warn);
    this.#acquirePorts = {
      transport,
      firstHeader: new FirstHeader(transport),
      timeline,
      runtime,
      holder: settings.holder,
      callTimeoutMs: settings.callTimeoutMs,
      warnOfWait: this.warnOfWait,
      background: (work) => {
        this.#background.add(work);
        throwIfRejected(work.finally(() => this.#background.delete(work)));
      },
    };
    this.#leasePorts = {
      renewer: this.#renewer,
      sendRelease: (tracked) => {
        const release = this.#sendRelease(tracked);
        if (this.#closing !== undefined) this.#acquirePorts.background(release);
        return release;
      },
      warnOfLoss: ({ message }) => {
        if (settings.logger === undefined) this.warn(message);
      },
      background: this.#acquirePorts.background,
    };
  }

  /** Sends a warning to the logger, or else to standard error. */
  readonly warn = (text: string): void => {
    warn(this.#settings.logger, this.#runtime, text);
  };

  /**
   * Calls `abortCalls`, aborts the acquires with `closed`, stops the work, releases the leases, waits briefly for that, and
   * closes the transport.
   */
  async close(closed: ClosedError, abortCalls: () => void): Promise<void> {
    // A program may end its work and close its client together. That work gets a turn of the event loop to return,
    // because its stop signal would look like a loss. No call fails earlier, so work that continues sees one change.
    const signalsLoss = this.#renewer.trackedLeases().some(({ work }) => work?.stop !== undefined);
    this.#closing = signalsLoss ? new Promise((resolve) => this.#runtime.timers.set(0, resolve)) : Promise.resolve();
    if (signalsLoss) await this.#closing;
    abortCalls();
    for (const { abort } of this.#acquiring.values()) abort.abort(closed);
    const ending = this.#renewer.trackedLeases().filter((tracked) => this.#renewer.release(tracked));
    const stopping: Promise<void>[] = [];
    for (const tracked of ending) {
      if (tracked.work === undefined) this.#acquirePorts.background(this.#sendRelease(tracked));
      else stopping.push(this.#releaseAfterWork(tracked, tracked.work));
    }
    for (const { work } of ending) work?.stop?.();
    await Promise.all(stopping);
    const cleanUp = async (): Promise<void> => {
      // An aborted acquire starts its background withdrawal only as it settles.
      await Promise.allSettled(this.#acquiring.values().map(({ work }) => work));
      await Promise.all(this.#background);
    };
    const timeout: PromiseWithResolvers<void> = Promise.withResolvers();
    const cancel = this.#runtime.timers.set(CLOSE_CLEANUP_MS.typescript, timeout.resolve);
    await Promise.race([cleanUp(), timeout.promise]);
    cancel();
    this.#lifeline?.stop();
    this.#transport.close();
  }

  /** Acquires a lease and starts to renew it. `retrying` is called with each error after which the wait continues. */
  acquire(domain: string, options: AcquireOptions, retrying?: Retrying): Promise<Lease> {
    return this.#acquire(domain, options, retrying, (rejection) => {
      throw this.#notGranted(domain, rejection, options);
    });
  }

  /** Works like {@link acquire}, but waits for a run of `schedule`. */
  acquireRun(domain: string, schedule: ScheduleSpec, options: AcquireOptions, retrying?: Retrying): Promise<Lease> {
    const rejected = (rejection: NotGranted): never => {
      throw this.#notGranted(domain, rejection, options);
    };
    return this.#acquire(domain, options, retrying, rejected, false, schedule);
  }

  /** Works like {@link acquire}, but returns undefined for a rejection that a later attempt may overcome. */
  tryAcquire(domain: string, options: AcquireOptions): Promise<Lease | undefined> {
    return this.#acquire(domain, options, undefined, (rejection) => {
      if (rejection.reason === 'slots_differ') throw this.#notGranted(domain, rejection, options);
      return undefined;
    });
  }

  /** Acquires a lease that its caller can do without, so no retry competes with others for a full quota. */
  acquireOptional(domain: string, options: Omit<AcquireOptions, 'waitMs'>): Promise<Lease> {
    const rejected = (rejection: NotGranted): never => {
      throw this.#notGranted(domain, rejection, options);
    };
    return this.#acquire(domain, options, undefined, rejected, true);
  }

  async #acquire<T>(
    domain: string,
    options: AcquireOptions,
    retrying: Retrying | undefined,
    rejected: (rejection: NotGranted) => T,
    yieldsToQuota = false,
    schedule?: ScheduleSpec,
  ): Promise<Lease | T> {
    const checked = acquireSettings(domain, options);
    const settings = schedule === undefined ? checked : { ...checked, schedule };
    if (this.#closing !== undefined) {
      await this.#closing;
      throw new ClosedError('The client was closed.', { outcome: 'not-done' });
    }
    const abort = new LazyAbort();
    const unfollow = follow(settings.signal, abort);
    const { listener } = this.#settings;
    const reporter = listener && new Reporter({ listener, clocks: this.#runtime.clocks, warn: this.warn }, domain);
    const acquisition = { settings, abort, retrying, yieldsToQuota };
    const work =
      settings.crashGraceMs === 0 ? acquire(this.#acquirePorts, acquisition) : this.#acquireWithLifeline(acquisition);
    const entry = this.#acquiring.add({ abort, work });
    let outcome: Awaited<typeof work> | undefined;
    try {
      outcome = await work;
      if (outcome.type === 'notGranted') {
        reporter?.report('not_acquired', outcome.reason);
        return rejected(outcome);
      }
      const lease = holdLease(this.#leasePorts, outcome, settings);
      reporter?.acquired(lease);
      if (!abort.aborted) return lease;
      // The signal aborted just as the grant arrived.
      this.#acquirePorts.background(lease.release());
      throw abortedError(abort.reason);
    } catch (error) {
      if (reporter !== undefined && !abort.aborted) reporter.failure = { error };
      throw error;
    } finally {
      entry.remove();
      unfollow();
      if (outcome === undefined) reporter?.report('not_acquired', abort.aborted ? 'cancelled' : 'error');
    }
  }

  async #acquireWithLifeline(acquisition: Acquisition): Promise<Granted | NotGranted> {
    assert(this.#lifeline !== undefined, 'this client was created without lifelines');
    const outcome = await this.#lifeline.during(acquisition.abort.signal, (lifelineId) =>
      acquire(this.#acquirePorts, { ...acquisition, settings: { ...acquisition.settings, lifelineId } }),
    );
    if (outcome.type === 'granted' && !outcome.lease.crashGraceMs) this.#lifeline.warnOfIgnoredGrace();
    return outcome;
  }

  /** Creates the error for a rejected acquire. The message says so if this client itself holds the domain. */
  #notGranted(domain: string, { reason, current }: NotGranted, { waitMs = 0 }: AcquireOptions): NotGrantedError {
    if (current === undefined) return new NotGrantedError(domain, reason, undefined, waitMs);
    const own =
      (reason === 'held' || reason === 'wait_over') &&
      (current.shared === true || current.holder === this.#settings.holder) &&
      this.#renewer
        .trackedLeases()
        .some(({ presented: ref }) => ref.domain === current.domain && ref.token === current.token);
    return new NotGrantedError(domain, reason, leaseInfo(current), waitMs, own);
  }

  /** Resolves once the release has started. The wait has a limit, because the work itself may be awaiting the close. */
  #releaseAfterWork(tracked: TrackedLease, work: NonNullable<TrackedLease['work']>): Promise<void> {
    return new Promise((resolve) => {
      let release: Promise<void> | undefined;
      const end = (): Promise<void> => {
        cancel();
        resolve();
        if (release === undefined) this.#acquirePorts.background((release = this.#sendRelease(tracked)));
        return release;
      };
      const cancel = this.#runtime.timers.set(CLOSE_WORK_MS, () => {
        throwIfRejected(end());
        this.warn(
          `The work under the lease of ${tracked.presented.domain} still runs ${CLOSE_WORK_MS} ms after the close of the client, ` +
            'and the lease is released. Make the work return when its signal aborts, or close the client after the work.',
        );
      });
      work.end = end;
    });
  }

  #endedBeforeRelease(tracked: TrackedLease, ended: EndedView): void {
    noteEndBeforeRelease(tracked, ended);
    // A TTL's expiry is no loss here, because the work ended before the safe deadline.
    const wasTakenAway = ended.reason === 'force_released' || ended.by === CRASH_END.by;
    if (tracked.state.type !== 'released' || !wasTakenAway) return;
    tracked.reporter?.report('lost_before_release', ended.reason);
    const { domain, token } = tracked.presented;
    this.warn(new LeaseLostError(domain, BigInt(token), endInfo(ended)).message);
  }

  async #sendRelease(tracked: TrackedLease): Promise<void> {
    const call = { type: 'release', lease: tracked.ref, ...tracked.workEnd } as const;
    const waitedMs = Math.min(tracked.ttlMs, this.#settings.callTimeoutMs);
    const outcome = await this.#transport.call(call, waitedMs).result;
    if (outcome.type === 'answer' && outcome.answer.ended !== undefined)
      this.#endedBeforeRelease(tracked, outcome.answer.ended);
    if (outcome.type === 'answer' || !outcome.error.retryable || waitedMs === tracked.ttlMs) return;
    // The caller stops waiting here. Keep trying until the lease expires, because the next holder is still blocked.
    this.#acquirePorts.background(this.#transport.call(call, tracked.ttlMs - waitedMs).result);
  }

  async #renewOnce(leases: readonly LeaseRef[], dueMs: number, overdue: () => void): Promise<RenewReply> {
    const outcome = await this.#transport.hedged({ type: 'renew', leases }, dueMs, overdue);
    if (outcome.type === 'failed')
      return isDenial(outcome.error.code) ? { type: 'failed', denial: outcome.error } : { type: 'failed' };
    const { results } = outcome.answer;
    return results.length === leases.length ? { type: 'answer', sentAt: outcome.sentAt, results } : { type: 'failed' };
  }
}
