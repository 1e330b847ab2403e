/**
 * Ends the use of a library's transaction with its work. Several libraries keep sending a transaction's statements after
 * its rollback, over a connection on which they commit without a fence. A branch of `Promise.all` does that after its
 * sibling has failed.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { libraryOf, type TransactionAdapter, type TransactionWork } from './adapter.js';
import { isDrizzleEntity } from './drizzle.js';
import { endedError } from './guard-error.js';
import { checkNoHazard } from './hazards.js';

/** A transaction as the work gets it. */
export interface Handle<Tx> {
  run<T>(work: TransactionWork<Tx, T>): PromiseLike<T> | T;
  /** Makes every later statement of the work throw. */
  revoke(): void;
}

/** The handle of a library, which does not tell whether a statement is running. */
export interface LibraryHandle<Tx> extends Handle<Tx> {
  /**
   * Calls `send`, whose statement queues behind any that the work has left running. A branch that nobody awaits uses the
   * handle again when its statement ends. Resolves to the number of such uses since the work's end.
   */
  lateUsesAfter(send: () => Promise<unknown>): Promise<number>;
}

type Method = (...args: unknown[]) => unknown;
type Check = () => void;

/** Who runs the current code. The guard's own statements, and the hooks of a commit, count as the library's. */
const caller = new AsyncLocalStorage<'library' | 'work'>();

/** Calls `body` in a new transaction of `adapter`, with the library's own object and the handle for the work. */
export function withHandle<Tx>(
  adapter: TransactionAdapter<Tx>,
  body: (tx: Tx, handle: LibraryHandle<Tx>) => Promise<void>,
): Promise<unknown> {
  const inTransaction = async (tx: Tx): Promise<void> => {
    checkNoHazard(tx);
    await caller.run('library', body, tx, handleOf(tx));
  };
  return caller.run('library', async () => adapter.transaction(inTransaction));
}

function handleOf<Tx>(tx: Tx): LibraryHandle<Tx> {
  let isRevoked = false;
  let lateUses = 0;
  const check = (): void => {
    if (!isRevoked) return;
    lateUses++;
    throw endedError();
  };
  return {
    async lateUsesAfter(send) {
      await pendingCallbacks();
      await send();
      await pendingCallbacks();
      return lateUses;
    },
    run: (work) => caller.run('work', work, checked(tx, check) as Tx),
    revoke() {
      isRevoked = true;
    },
  };
}

/** Resolves after all promise callbacks that can run now. A library needs several to send a statement or to return its result. */
function pendingCallbacks(): Promise<void> {
  return new Promise((resolve) => {
    process.nextTick(resolve);
  });
}

function checked(tx: unknown, check: Check): unknown {
  const library = libraryOf(tx);
  if (library === 'TypeORM') {
    checkRunner((tx as { readonly queryRunner: Runner }).queryRunner, check);
    return tx;
  }
  return standIn(library === 'Kysely' ? withCheckingPlugin(tx as Kysely, check) : tx, check);
}

type Runner = Record<'query' | 'stream', Method>;

/** Repositories, query builders and subscribers all reach the transaction's runner, which ends with the transaction. */
function checkRunner(runner: Runner, check: Check): void {
  for (const name of ['query', 'stream'] as const) {
    const send = runner[name].bind(runner);
    runner[name] = async (...args) => {
      if (caller.getStore() !== 'library') check();
      return await send(...args);
    };
  }
}

interface Kysely {
  withPlugin(plugin: object): Kysely;
}

/** The plugin also reaches a query that was built before the work ended. */
function withCheckingPlugin(tx: Kysely, check: Check): Kysely {
  return tx.withPlugin({
    transformQuery({ node }: { readonly node: unknown }) {
      check();
      return node;
    },
    transformResult: ({ result }: { readonly result: unknown }) => Promise.resolve(result),
  });
}

/** Returns an object like `original` that calls `check` before it runs a method or reveals an object. */
function standIn(original: unknown, check: Check): unknown {
  if (typeof original !== 'function' && (typeof original !== 'object' || original === null)) return original;

  const call = (method: Method, self: unknown, key: PropertyKey, args: unknown[]): unknown => {
    check();
    const [first, ...rest] = args;
    const isNested = (key === 'transaction' || key === 'savepoint') && typeof first === 'function';
    const passed = isNested ? [(nested: unknown) => (first as Method)(standIn(nested, check)), ...rest] : args;
    const result = method.apply(self, passed);
    // Drizzle sends a query only when it is awaited, and checks nothing itself.
    return isDrizzleEntity(result) ? standIn(result, check) : result;
  };

  return new Proxy(original, {
    apply: (target, self, args: unknown[]) => call(target as Method, self, '', args),
    get(target, key) {
      const member: unknown = Reflect.get(target, key);
      if (key === 'constructor' || typeof key === 'symbol') return member;
      if (typeof member === 'object' && member !== null) check();
      if (typeof member !== 'function') return member;
      // A proxy must return a frozen property as it is.
      if (Object.getOwnPropertyDescriptor(target, key)?.writable === false) return member;
      return new Proxy(member, { apply: (method, _, args: unknown[]) => call(method as Method, target, key, args) });
    },
  });
}
