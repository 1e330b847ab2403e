/**
 * A guard for a SQLite file, through `better-sqlite3` 12 or 13, or `node:sqlite`. Like those drivers, the guard is
 * synchronous.
 *
 * The fences are stored in a table in the same file. Each guarded operation is one immediate transaction, which takes
 * the file's write lock before it reads the fence. Fence and data therefore change atomically, even if several
 * processes on one host write to the file.
 *
 * SQLite cannot limit how long the write lock is held. A process that is paused inside its transaction blocks all other
 * writers until it resumes or is killed.
 *
 * @packageDocumentation
 */
import { admitAll, checkLease, type Fence, fenceOf, namedIssuer } from '../core/fence.js';
import { finished } from '../core/finished.js';
import { type FencedCall, FencedCalls, type Rules, SharedLeaseError, valueOf } from '../core/fenced.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import type { FencedLease, LeaseInput, Outcome } from '../core/types.js';
import { confine } from './confine.js';
import { checkDatabase, durabilityCheck, FENCE_TABLE, parseFence, isBusy, type SqliteDatabase } from './file.js';
import { asynchronousError, attachedFilesCheck, isAsyncFunction } from './hazards.js';

export type { Fence } from '../core/fence.js';
export { NotAppliedError } from '../core/fenced.js';
export { FenceMovedBackError } from '../core/moved-back.js';
export { GuardError, type GuardErrorCode } from '../core/guard-error.js';
export { FenceError, isStale } from '../core/sql-errors.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export type { SqliteDatabase, SqliteStatement } from './file.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

declare const fenced: unique symbol;

/**
 * The connection inside a guarded operation. It is the same object with a compile-time brand, so a function that takes
 * a `Fenced` connection cannot be called with the plain one.
 */
export type Fenced<D> = D & { readonly [fenced]: true };

/** The work of a guarded operation. It must be synchronous. If it throws, the transaction is rolled back. */
export type SqliteWork<D, T> = (db: Fenced<D>) => T;

/** A guard for one SQLite connection, with one fence per domain. Create it with {@link sqliteFence}. */
export interface SqliteFence<D> {
  /**
   * Checks and raises the fence, runs `work` and commits, all in one immediate transaction, and returns the work's value.
   * With several leases, one per domain, either all fences are raised or none. Under a shared lease the work may only read.
   *
   * It throws a {@link FenceError} for a stale or rejected lease, and a {@link FenceMovedBackError} if the store has lost
   * a raise. It throws a {@link NotAppliedError} if another connection holds a lock beyond the busy timeout.
   *
   * If `work` throws or returns a promise, the call rolls back and throws. The connection is read-only until such a promise
   * has settled. The call also throws if a lease is invalid or the
   * connection is already in a transaction. If an error that `work` catches has ended the transaction, every further
   * statement throws, and so does the call.
   */
  fenced<T>(lease: LeaseInput | readonly LeaseInput[], work: SqliteWork<D, T>): T;
  /** Returns the domain's fence, or undefined if it has none. Throws if the stored row is invalid. */
  fence(domain: string): Fence | undefined;
  /**
   * An operator action that moves a domain to another cluster: its fence then accepts tokens only from `cluster`, which
   * is a cluster's name or a full issuer such as `etcd:prod`. The fence keeps its token, so the new cluster must issue
   * higher ones; bootstrap it with `--floor`. Returns false if the domain has no fence.
   */
  allowIssuer(domain: string, cluster: string): boolean;
  /**
   * An operator action that sets the fence to this lease, even if that lowers it. Use it only if the stored fence is
   * invalid, or has accepted a token that the cluster never granted. Pass the most recently granted lease: an older one
   * would let stale holders write.
   */
  reset(lease: LeaseInput): void;
}

/**
 * Creates a guard for an open connection. It creates the table `fencepost_fence` if necessary. Do not write to that
 * table, and do not drop it along with your data.
 *
 * A call fails if the connection has an attached file and any of its files is in WAL mode, in which SQLite commits each
 * file separately.
 *
 * Throws `UNSAFE_SETUP` if the file is on NFS or SMB under Linux. Both this function and each call throw it if
 * `synchronous` is below FULL, or if `journal_mode` is OFF or MEMORY. The message names the pragma to set.
 * Otherwise the guard sets `synchronous` to EXTRA, which the default journal mode needs to survive a power failure.
 * Throws a TypeError for an invalid option, and if `db` is not a connection of a synchronous driver.
 */
export function sqliteFence<D extends SqliteDatabase>(db: D, options: ObserverOptions = {}): SqliteFence<D> {
  checkDatabase(db);
  const observe = observerOf(options);
  const calls = new FencedCalls();
  const checkDurability = durabilityCheck(db);
  db.exec(FENCE_TABLE);
  // Tokens are passed as text in both directions, because the drivers convert integers to doubles by default.
  const select = db.prepare(
    'select cast(token as text) as token, issuer, incarnation from fencepost_fence where domain = ?',
  );
  const upsert = db.prepare(
    'insert into fencepost_fence (domain, token, issuer, incarnation) values (?, cast(? as integer), ?, ?) ' +
      'on conflict (domain) do update set ' +
      'token = excluded.token, issuer = excluded.issuer, incarnation = excluded.incarnation',
  );
  const update = db.prepare('update fencepost_fence set issuer = ? where domain = ?');

  const read = (domain: string): Fence | undefined => parseFence(domain, select.get(domain));
  const store = (domain: string, { token, issuer, incarnation }: Fence): void => {
    upsert.run(domain, token.toString(), issuer, incarnation);
  };

  const checkAttachedFiles = attachedFilesCheck(db);

  let prohibitions = 0;
  /** Makes the connection read-only until the returned function is called. */
  const forbidWrites = (): (() => void) => {
    if (prohibitions++ === 0) db.exec('pragma query_only = on');
    return () => {
      if (--prohibitions === 0) db.exec('pragma query_only = off');
    };
  };

  const rollBack = (): void => {
    try {
      db.exec('rollback');
    } catch {
      // SQLite has already rolled back, for example because the disk is full. The original error is more useful.
    }
  };

  const transact = <T>(leases: readonly FencedLease[], work: SqliteWork<D, T>, rules: Rules): Outcome<T> => {
    try {
      checkDurability();
      // A reader's snapshot begins when it reads the fence, so it needs no write lock.
      db.exec(rules.readOnly ? 'begin' : 'begin immediate');
    } catch (error) {
      if (isBusy(error)) return { status: 'retry', attempts: 1, cause: error };
      throw error;
    }
    let value: T;
    let earlierIncarnation: string | undefined;
    try {
      const verdict = admitAll(leases, read, rules.reached);
      if (verdict.status !== 'admitted') {
        rollBack();
        return verdict;
      }
      ({ earlierIncarnation } = verdict);
      for (const { domain, fence } of verdict.raised) store(domain, fence);
      value = finished(confine(db, select, () => work(db as Fenced<D>)));
      if (isThenable(value)) {
        // The rest of the work must not write. The error below already reports the mistake, so its own is dropped.
        const allowWrites = forbidWrites();
        Promise.resolve(value)
          .finally(allowWrites)
          .catch(() => undefined);
        throw asynchronousError();
      }
      if (rules.readOnly !== true) checkAttachedFiles();
    } catch (error) {
      rollBack();
      throw error;
    }
    try {
      db.exec('commit');
    } catch (error) {
      rollBack();
      // Without WAL mode, readers can block a commit.
      if (isBusy(error)) return { status: 'retry', attempts: 1, cause: error };
      throw error;
    }
    return { status: 'applied', value, earlierIncarnation };
  };

  const run = <T>(call: FencedCall, work: SqliteWork<D, T>): T =>
    valueOf(call, observe(call.leases, transact(call.leases, work, call)));

  return {
    fenced(given, work) {
      const call = calls.begin(given);
      if (isAsyncFunction(work)) throw asynchronousError();
      if (!call.readOnly) return run(call, work);
      if (call.isFirst) {
        const raised = transact(call.leases, () => undefined, { reached: call.reached });
        if (raised.status !== 'applied') return valueOf(call, observe(call.leases, raised));
        call.remember();
      }
      const allowWrites = forbidWrites();
      try {
        return run(call, work);
      } catch (cause) {
        throw String(cause).includes('readonly database') ? new SharedLeaseError({ cause }) : cause;
      } finally {
        allowWrites();
      }
    },
    fence: read,
    allowIssuer: (domain, cluster) => Number(update.run(namedIssuer(cluster), domain).changes) > 0,
    reset(given) {
      const lease = checkLease(given);
      store(lease.domain, fenceOf(lease));
      calls.forget(lease.domain);
    },
  };
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function';
}
