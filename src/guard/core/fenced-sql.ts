/** The steps of `fenced` on PostgreSQL and MySQL, as `docs/internals/fenced.md` specifies them. */
import { codesOf } from '../../base/error-codes.js';
import { serializable } from '../../base/json.js';
import { checkExecuted, RECIPES, type TransactionWork, warnAfterCommit } from './adapter.js';
import { issuerOf } from './fence.js';
import { type FencedCall, type FencedCalls, SharedLeaseError } from './fenced.js';
import { finished } from './finished.js';
import { GuardError } from './guard-error.js';
import { checkReached } from './moved-back.js';
import { checkNotNested, holding } from './nesting.js';
import { observerOf } from './observer.js';
import { type Attempt, withRetries } from './retry.js';
import type { Handle } from './revocable.js';
import { FenceError } from './sql-errors.js';
import { limitOf, NoRowMatchedError, type SqlOptions } from './sql.js';
import { WorkTimeoutError } from './timeout.js';
import type { FencedLease, LeaseInput, Outcome, Rejected, Stale } from './types.js';

/** The result of `start` and `advance_all`. Only the latter has the status `unsafe`. */
export interface Report {
  readonly status: 'ready' | 'raised' | 'unsafe' | 'stale' | Rejected['reason'];
  readonly fences: readonly string[];
  readonly message: string;
  readonly earlier: string | null;
  readonly database: string;
  readonly waited: number;
  /** Whether `start` has durably committed an early raise. */
  readonly durable?: boolean;
  readonly transaction: string;
  readonly cancel: string;
}

/** One transaction of a driver or library. */
export interface Session<Tx> {
  readonly handle: Handle<Tx>;
  /** `leases` is the JSON for the server. With `raise`, the driver may first commit a `start` of that JSON. */
  start(limitMs: number, leases: string, raise: string | undefined): Promise<Report>;
  /** Throws if the work has left the transaction. Resolves to whether it has also committed. */
  finish(report: Report): Promise<boolean>;
  /** Ends the transaction at its limit. Returns whether the work may be abandoned. */
  cancel(report: Report): boolean;
}

/** The part of `fenced` that depends on the server and the library. */
export interface Driver<Tx> {
  /** The pool or the adapter. */
  readonly source: object;
  /** Commits if `body` resolves, and otherwise rolls back. A driver that then flushes an early raise tells `call`. */
  transaction(body: (session: Session<Tx>) => Promise<void>, call: FencedCall): PromiseLike<unknown>;
  /** Whether `error` is contention that has undone the transaction. `worked` is its report if the work has begun. */
  mayRepeat(error: unknown, worked: Report | undefined): boolean | Promise<boolean>;
}

/** Returns a guard's `fenced`. The guard has validated the options. */
export function fencedSql<Tx>(
  driver: Driver<Tx>,
  options: SqlOptions,
  calls: FencedCalls,
): <T>(given: LeaseInput | readonly LeaseInput[], work: TransactionWork<Tx, T>) => Promise<T> {
  const observe = observerOf(options);
  return (given, work) =>
    calls.call(given, async (call) => {
      if (typeof work !== 'function') throw new TypeError('the work must be a function: fenced(lease, (tx) => …)');
      checkNotNested(driver.source);
      return observe(call.leases, await fencedOutcome(driver, call, limitOf(options, call), work));
    });
}

/** Runs the transactions of one call of `fenced`, and returns their outcome without reporting it. */
export function fencedOutcome<Tx, T>(
  driver: Driver<Tx>,
  call: FencedCall,
  limitMs: number,
  work: TransactionWork<Tx, T>,
): Promise<Outcome<T>> {
  const operation = new Operation(driver, call, limitMs, work);
  return withRetries(() => operation.attempt());
}

/** Throws if statements are still `pending` after the work. A commit would miss their errors and their sequels. */
export function checkAwaited(pending: number): void {
  if (pending > 0)
    throw new GuardError(
      'UNSAFE_USE',
      'the work ended while a statement was running, and was rolled back. Await every statement',
    );
}

/** Returns the leases in the form that the server takes. */
export function leasesJson(leases: readonly FencedLease[], raise?: true): string {
  const list = leases.map((lease) => {
    const { domain, token, incarnation, shared = false } = lease;
    return { domain, token: String(token), issuer: issuerOf(lease), incarnation, shared, raise };
  });
  return JSON.stringify(list);
}

/** Returns the JSON for an early raise, if the call has one exclusive lease whose token is new to the guard. */
export function raiseJson({ leases, reached, readOnly }: FencedCall): string | undefined {
  const isNew = leases.length === 1 && readOnly !== true && leases.every((lease) => reached(lease) === 0n);
  return isNew ? leasesJson(leases, true) : undefined;
}

/** Returns the outcome of a report that rejects a lease. */
export function rejectionIn({ status, fences, message }: Report): Stale | Rejected | undefined {
  if (status === 'ready' || status === 'raised' || status === 'unsafe') return undefined;
  if (status === 'stale') return serializable({ status, fence: BigInt(fences.at(-1) ?? 0) });
  return { status: 'rejected', reason: status, message };
}

/** Throws if a report that accepts the leases shows a fence that has moved back. */
export function checkFences({ leases, reached }: FencedCall, { fences }: Report): void {
  for (const [at, lease] of leases.entries()) checkReached(lease, BigInt(fences[at] ?? 0), reached);
}

/** Returns the error for work that was rolled back at its limit. */
export function limitError(limitMs: number, options?: ErrorOptions): WorkTimeoutError {
  return new WorkTimeoutError(
    `the fenced work did not finish within its limit of ${limitMs} ms, and was rolled back. Shorten the work, ` +
      "or raise the guard's option limitMs, whose default is the lease's TTL",
    options,
  );
}

/** The SQLSTATE of a write in a read-only transaction. */
const READ_ONLY = '25006';
/** The SQLSTATE with which PostgreSQL rolls back a commit by the work. */
const EARLY_COMMIT = 'FT008';

/** The library may wrap or replace an error, so a transaction keeps its own record. */
interface Progress<T> {
  rejection?: Stale | Rejected | undefined;
  worked?: Report;
  /** The `performance.now()` at which the limit ends. It is set while the work runs. */
  deadline?: number;
  done?: { readonly value: T };
  /** Set once `finish` has succeeded. */
  committed?: boolean;
  failure?: { readonly error: unknown };
}

class Operation<Tx, T> {
  readonly #driver: Driver<Tx>;
  readonly #call: FencedCall;
  readonly #limitMs: number;
  readonly #work: TransactionWork<Tx, T>;
  #earlierIncarnation: string | undefined;
  #progress: Progress<T> = {};

  constructor(driver: Driver<Tx>, call: FencedCall, limitMs: number, work: TransactionWork<Tx, T>) {
    this.#driver = driver;
    this.#call = call;
    this.#limitMs = limitMs;
    this.#work = work;
  }

  async attempt(): Promise<Attempt<T>> {
    try {
      // The first transaction may only raise the fences.
      const done = (await this.#transaction()) ?? (await this.#transaction());
      if (done === undefined) return { status: 'again', cause: new Error('the fence changed again'), last: false };
      return { status: 'applied', value: done.value, earlierIncarnation: this.#earlierIncarnation };
    } catch (thrown) {
      const { rejection, failure, worked } = this.#progress;
      if (rejection !== undefined) return rejection;
      const cause = failure === undefined ? this.#explained(thrown) : failure.error;
      if (cause instanceof NoRowMatchedError) return { status: 'missing' };
      if (cause instanceof WorkTimeoutError || !(await this.#driver.mayRepeat(cause, worked))) throw cause;
      return { status: 'again', cause, last: false };
    }
  }

  async #transaction(): Promise<Progress<T>['done']> {
    this.#progress = {};
    try {
      await this.#driver.transaction(async (session) => {
        // Some libraries call the body again after an error.
        if (this.#progress.committed === true) return;
        const progress: Progress<T> = (this.#progress = {});
        await this.#body(session, progress).catch((error: unknown) => {
          progress.failure = { error: this.#explained(error) };
          throw progress.failure.error;
        });
      }, this.#call);
    } catch (error) {
      if (this.#progress.committed !== true) throw error;
      warnAfterCommit(error);
    }
    if (this.#progress.committed === undefined)
      throw new TypeError(`the adapter's transaction must await the work and pass its error on: see ${RECIPES}`);
    this.#call.remember();
    return this.#progress.done;
  }

  async #body(session: Session<Tx>, progress: Progress<T>): Promise<void> {
    const { leases, recall } = this.#call;
    // The call may have waited for its connection.
    recall();
    const sent = performance.now();
    const report = await session.start(this.#limitMs, leasesJson(leases), raiseJson(this.#call));
    checkNotNested(report.database);
    progress.rejection = rejectionIn(report);
    if (progress.rejection !== undefined) throw new FenceError(progress.rejection);
    checkFences(this.#call, report);
    if (report.durable === true) this.#call.remember();
    this.#earlierIncarnation ??= report.earlier ?? undefined;
    if (report.status === 'ready') {
      progress.worked = report;
      progress.deadline = sent + report.waited + this.#limitMs;
      progress.done = { value: await this.#runWork(session, report, progress.deadline) };
      // The limit's message says that nothing was written, which a failed commit does not show.
      delete progress.deadline;
    }
    progress.committed = await session.finish(report);
  }

  async #runWork(session: Session<Tx>, report: Report, deadline: number): Promise<T> {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const abandoned = new Promise<never>((_, reject) => {
      const expire = (): void => {
        // A timer counts from the start of its turn of the event loop, and so can fire early.
        const leftMs = deadline - performance.now();
        if (leftMs > 0) timer = setTimeout(expire, leftMs);
        else if (session.cancel(report)) reject(limitError(this.#limitMs));
      };
      timer = setTimeout(expire, Math.max(deadline - performance.now(), 0));
    });
    try {
      const working = holding([this.#driver.source, report.database], () => session.handle.run(this.#work));
      const value = finished(await Promise.race([working, abandoned]));
      checkExecuted(value);
      if (performance.now() >= deadline) throw limitError(this.#limitMs);
      return value;
    } finally {
      session.handle.revoke();
      clearTimeout(timer);
    }
  }

  /** Names the rule behind a driver's error. */
  #explained(cause: unknown): unknown {
    const { deadline } = this.#progress;
    if (deadline === undefined || cause instanceof WorkTimeoutError) return cause;
    if (performance.now() >= deadline) return limitError(this.#limitMs, { cause });
    const codes = codesOf(cause);
    if (codes.has(EARLY_COMMIT) && !(cause instanceof GuardError)) {
      const message = 'the work tried to commit, which rolled it back. Let fenced end the transaction';
      return new GuardError('LEFT_TRANSACTION', message, { cause });
    }
    return this.#call.readOnly && codes.has(READ_ONLY) ? new SharedLeaseError({ cause }) : cause;
  }
}
