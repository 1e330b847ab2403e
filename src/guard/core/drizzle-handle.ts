/**
 * Ends the use of a Drizzle transaction with its work. Drizzle's own object keeps sending statements after the rollback,
 * over a connection that is back in the pool, where they commit without a fence. A branch of `Promise.all` does that
 * after its sibling has failed.
 */

/** Drizzle's export `entityKind`. Each class has its name under this key, where a minifier leaves it alone. */
export const ENTITY_KIND = Symbol.for('drizzle:entityKind');

type Method = (...args: unknown[]) => unknown;

/** Whether `value` is an instance of one of Drizzle's classes, such as a transaction or a query builder. */
function isEntity(value: unknown): value is object {
  const type: unknown = typeof value === 'object' ? value?.constructor : undefined;
  return typeof type === 'function' && ENTITY_KIND in type;
}

/** Calls `work` with a stand-in for `tx`. Once the work has ended, its methods and those of its queries throw. */
export async function withRevocable<Tx>(tx: Tx, work: (tx: Tx) => Promise<void>): Promise<void> {
  let hasEnded = false;

  const call = (target: object, key: PropertyKey, method: Method, args: unknown[]): unknown => {
    if (hasEnded) throw new TypeError('the fenced transaction has ended. Await every statement inside the work');
    const [first, ...rest] = args;
    const isNested = key === 'transaction' && typeof first === 'function';
    const passed = isNested ? [(nested: unknown) => (first as Method)(revocable(nested)), ...rest] : args;
    return revocable(method.apply(target, passed));
  };

  // A query is sent only when it is awaited, so the builders need stand-ins too.
  function revocable<T>(value: T): T {
    if (!isEntity(value)) return value;
    return new Proxy(value, {
      get(target, key) {
        const member: unknown = Reflect.get(target, key);
        if (typeof member !== 'function' || key === 'constructor') return member;
        return (...args: unknown[]) => call(target, key, member as Method, args);
      },
    });
  }

  try {
    await work(revocable(tx));
  } finally {
    hasEnded = true;
  }
}
