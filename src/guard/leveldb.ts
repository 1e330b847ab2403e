/**
 * A guard for an embedded LevelDB (`level`, `classic-level`). Fences and data share one database and change in one
 * synced batch. LevelDB has no conditional writes, but only one process can open the directory, so a mutex in that
 * process makes the check and the write atomic. Every write to the guarded data must go through the guard.
 *
 * @packageDocumentation
 */
import { serializable } from '../base/json.js';
import { encodeUtf8 } from '../base/utf8.js';
import { admitAll, checkLease, type Fence, fenceOf, namedIssuer } from './core/fence.js';
import { finished } from './core/finished.js';
import { GuardError } from './core/guard-error.js';
import { Mutex } from './core/mutex.js';
import { afterRaise, type FencedCall, FencedCalls, type Rules, SharedLeaseError } from './core/fenced.js';
import { observerOf, type ObserverOptions } from './core/observer.js';
import { sharedWeakMap } from './core/shared-state.js';
import { withTimeout, type WorkTimeOptions, workTimeoutError, workTimeoutOf } from './core/timeout.js';
import type { Applied, FencedLease, LeaseInput, Outcome, Rejected, Stale } from './core/types.js';

export type { Fence } from './core/fence.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from './core/types.js';
export { FenceMovedBackError } from './core/moved-back.js';
export { GuardError, type GuardErrorCode } from './core/guard-error.js';
export { FenceError, isStale } from './core/sql-errors.js';
export type { GuardEvent, ObserverOptions } from './core/observer.js';
export type { WorkTimeOptions } from './core/timeout.js';

/**
 * The outcome of a guarded operation on LevelDB. `missing` does not occur, because a put needs no existing row. `retry`
 * does not occur, because writers run one at a time. Database errors are thrown.
 */
type LevelOutcome<T> = Applied<T> | Stale | Rejected;

/** Encoding options for string keys and values. They override the database's default encodings. */
export interface TextEncodings {
  /** Encodes keys as UTF-8. */
  readonly keyEncoding: 'utf8';
  /** Encodes values as UTF-8. */
  readonly valueEncoding: 'utf8';
}

/** One operation of a batch. */
export type LevelOperation<K, V> =
  | ({ type: 'put'; key: K; value: V } | { type: 'del'; key: K })
  | ({ type: 'put'; key: string; value: string } & TextEncodings);

/** The part of a database that the guard uses. An open `Level` or `ClassicLevel`, or a sublevel, implements it. */
export interface LevelDatabase<K, V> {
  /** Reads a value with the database's default encodings. */
  get(key: K): Promise<V | undefined>;
  /** Reads a string value. The guard reads fences this way. */
  get(key: string, options: TextEncodings): Promise<string | undefined>;
  /** Applies all operations or none. They are durable when the promise resolves. */
  batch(operations: LevelOperation<K, V>[], options: { sync: true }): Promise<void>;
  /** Returns the default encoding of keys, by which the guard finds the work's own changes. */
  keyEncoding(): { encode(key: K): string | Uint8Array };
}

/** The handle through which the work of `fenced` reads and writes data. It throws once the work has ended. */
export interface FencedData<K, V> {
  /**
   * Reads the stored value, or undefined if there is none. Rejects with a {@link GuardError} for a key that the work has
   * changed, because the work might expect either its old or its new value.
   */
  get(key: K): Promise<V | undefined>;
  /** Adds a put to the batch that is written after the work. Throws a TypeError if `key` starts with `!fencepost!`. */
  put(key: K, value: V): void;
  /** Adds a delete to the batch. Throws a TypeError if `key` starts with `!fencepost!`. */
  del(key: K): void;
}

/** The work of one guarded operation. It reads data and collects changes, which the guard writes atomically. */
export type LevelWork<K, V, T> = (data: FencedData<K, V>) => Promise<T> | T;

/** A guard for one LevelDB database. */
export interface LevelFence<K, V> {
  /**
   * Checks the fence, runs `work`, writes the raised fence and all changes in one synced batch, and returns the work's
   * value. If `work` throws or exceeds `workTimeoutMs`, nothing is written. With several leases, one per domain, all
   * fences are checked and raised, or none.
   *
   * Writers of one database run one at a time. Under a shared lease the work may only read. Readers overlap, and fail if
   * a writer raises the fence before they end.
   *
   * It throws a {@link FenceError} for a stale or rejected lease, and a {@link FenceMovedBackError} if the store has lost
   * a raise.
   */
  fenced<T>(lease: LeaseInput | readonly LeaseInput[], work: LevelWork<K, V, T>): Promise<T>;
  /** Returns the fence of a domain, or undefined if the domain has none. Throws if the stored fence is damaged. */
  fence(domain: string): Promise<Fence | undefined>;
  /**
   * Operator command: makes the domain's fence accept tokens from `cluster` only. The fence keeps its token, so
   * bootstrap the new cluster with a floor above that token. Resolves to false if the domain has no fence.
   */
  allowIssuer(domain: string, cluster: string): Promise<boolean>;
  /**
   * Operator command: sets the fence to this lease, even if that lowers the fence or the stored fence is damaged. Use
   * it when a token that the cluster never granted has locked all holders out of the domain. Pass the most recently
   * granted lease; an older one lets stale holders write again.
   */
  reset(lease: LeaseInput): Promise<void>;
}

/** Fences have their own keys, laid out like a sublevel named `fencepost`, so deleting data does not remove them. */
const PREFIX = '!fencepost!';
const PREFIX_BYTES = encodeUtf8(PREFIX);
const TEXT: TextEncodings = { keyEncoding: 'utf8', valueEncoding: 'utf8' };

/** One mutex per database, shared by all guards of that database in this process. */
const mutexes = sharedWeakMap<Mutex>('leveldb');

/**
 * Creates a guard for an open database. The guard stores fences in that database under keys that start with
 * `!fencepost!`. Do not write to those keys, and do not `clear()` the whole database. Throws a TypeError if
 * an option is invalid.
 */
export function levelFence<K, V>(
  db: LevelDatabase<K, V>,
  options: WorkTimeOptions & ObserverOptions = {},
): LevelFence<K, V> {
  const workTimeoutMs = workTimeoutOf(options);
  const observe = observerOf(options);
  const calls = new FencedCalls();
  const mutex = mutexOf(db);

  const read = async (domain: string): Promise<Fence | undefined> => {
    const key = PREFIX + domain;
    const text = await db.get(key, TEXT);
    return text === undefined ? undefined : decode(text, key);
  };

  const put = (domain: string, fence: Fence): LevelOperation<K, V> => ({
    type: 'put',
    key: PREFIX + domain,
    value: encode(fence),
    ...TEXT,
  });

  const collect = async <T>(leases: readonly FencedLease[], work: LevelWork<K, V, T>, rules: Rules) => {
    const limitMs = options.workTimeoutMs ?? rules.ttlMs ?? workTimeoutMs;
    const operations: LevelOperation<K, V>[] = [];
    const { result, stop } = collectChanges(db, operations, work);
    const value = await withTimeout(result, limitMs, () => {
      stop();
      return workTimeoutError(leases, limitMs, 'nothing was written');
    });
    if (rules.readOnly && operations.length > 0) throw new SharedLeaseError();
    return { value, operations };
  };

  const apply = <T>(leases: readonly FencedLease[], work: LevelWork<K, V, T>, rules: Rules): Promise<LevelOutcome<T>> =>
    mutex.run(async () => {
      const fences = new Map<string, Fence | undefined>();
      for (const { domain } of leases) fences.set(domain, await read(domain));
      const verdict = admitAll(leases, (domain) => fences.get(domain), rules.reached);
      if (verdict.status !== 'admitted') return verdict;
      const { value, operations } = await collect(leases, work, rules);
      operations.push(...verdict.raised.map(({ domain, fence }) => put(domain, fence)));
      if (operations.length > 0) await db.batch(operations, { sync: true });
      return { status: 'applied', value, earlierIncarnation: verdict.earlierIncarnation };
    });

  const runWriter = async <T>(call: FencedCall, work: LevelWork<K, V, T>): Promise<Outcome<T>> =>
    observe(call.leases, await apply(call.leases, work, call));

  /** A reader needs no mutex: if the fence is at its token before and after the work, no other holder has written. */
  const runReader = async <T>(call: FencedCall, work: LevelWork<K, V, T>): Promise<Outcome<T>> => {
    const check = <R>(value: R): Promise<LevelOutcome<R>> => apply(call.leases, () => value, call);
    const checkedWork = async (): Promise<LevelOutcome<T>> => check((await collect(call.leases, work, call)).value);
    return observe(call.leases, await afterRaise(call, () => check(undefined), checkedWork));
  };

  return {
    fenced: (lease, work) =>
      calls.call(lease, (call) => (call.readOnly ? runReader(call, work) : runWriter(call, work))),
    fence: (domain) => mutex.run(() => read(domain)),
    allowIssuer: (domain, cluster) =>
      mutex.run(async () => {
        const fence = await read(domain);
        if (fence === undefined) return false;
        await db.batch([put(domain, { ...fence, issuer: namedIssuer(cluster) })], { sync: true });
        return true;
      }),
    async reset(given) {
      const lease = checkLease(given);
      const operation = put(lease.domain, fenceOf(lease));
      await mutex.run(() => db.batch([operation], { sync: true }));
      calls.forget(lease.domain);
    },
  };
}

/** A sublevel shares the mutex of its root database. */
function mutexOf(db: object): Mutex {
  const root = 'db' in db && typeof db.db === 'object' && db.db !== null ? db.db : db;
  const mutex = mutexes.get(root) ?? new Mutex();
  mutexes.set(root, mutex);
  return mutex;
}

type Change<K, V> = { type: 'put'; key: K; value: V } | { type: 'del'; key: K };

/** Runs `work` with a handle that appends changes to `operations`. `stop` invalidates the handle. */
function collectChanges<K, V, T>(
  db: LevelDatabase<K, V>,
  operations: LevelOperation<K, V>[],
  work: LevelWork<K, V, T>,
): { readonly result: Promise<T>; readonly stop: () => void } {
  const changed = new Set<string>();
  const idOf = (key: K): string => Buffer.from(db.keyEncoding().encode(key)).toString('latin1');
  let open = true;
  const check = (): void => {
    if (!open)
      throw new GuardError('UNSAFE_USE', 'the work of this handle has ended: use the handle only inside the work');
  };
  const change = (operation: Change<K, V>): void => {
    check();
    if (isFenceKey(operation.key)) throw new TypeError(`keys that begin with ${PREFIX} are reserved for fences`);
    changed.add(idOf(operation.key));
    operations.push(operation);
  };
  const data: FencedData<K, V> = {
    async get(key) {
      check();
      if (!changed.has(idOf(key))) return db.get(key);
      throw new GuardError(
        'UNSAFE_USE',
        'the work has changed this key, and the change is not stored yet: read each key before you change it, and keep ' +
          'its new value in a variable',
      );
    },
    put(key, value) {
      change({ type: 'put', key, value });
    },
    del(key) {
      change({ type: 'del', key });
    },
  };
  const stop = (): void => {
    open = false;
  };
  const call = async (): Promise<T> => {
    try {
      return finished(await work(data));
    } finally {
      stop();
    }
  };
  return { result: call(), stop };
}

function isFenceKey(key: unknown): boolean {
  if (typeof key === 'string') return key.startsWith(PREFIX);
  return key instanceof Uint8Array && PREFIX_BYTES.every((byte, at) => key[at] === byte);
}

function encode({ token, issuer, incarnation }: Fence): string {
  return JSON.stringify({ token: token.toString(), issuer, incarnation });
}

/** Throws for a damaged fence. Treating it as absent would let a stale holder write. */
function decode(text: string, key: string): Fence {
  let stored: unknown;
  try {
    stored = JSON.parse(text);
  } catch {
    stored = undefined;
  }
  if (
    typeof stored === 'object' &&
    stored !== null &&
    'token' in stored &&
    'issuer' in stored &&
    'incarnation' in stored
  ) {
    const { token, issuer, incarnation } = stored;
    if (
      typeof token === 'string' &&
      /^\d{1,19}$/.test(token) &&
      typeof issuer === 'string' &&
      typeof incarnation === 'string'
    ) {
      return serializable({ token: BigInt(token), issuer, incarnation });
    }
  }
  throw new Error(
    `the fence at key ${key} is damaged: restore the database, or call reset with the most recently granted lease`,
  );
}
