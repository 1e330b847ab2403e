/**
 * Returns the value called `name`, which all copies of the guards in this realm share. A process may load both packages,
 * and a bundler or Jest may load both builds of one. With a value each, two guards of one resource would not exclude each
 * other. Other versions use the same value, so its shape must stay compatible.
 */
export function sharedState<T extends object>(name: string, create: () => T): T {
  const realm = globalThis as Record<symbol, T | undefined>;
  return (realm[Symbol.for(`fencepost.guard.${name}`)] ??= create());
}

/** Returns a map that is {@link sharedState}. */
export function sharedWeakMap<V>(name: string): WeakMap<object, V> {
  return sharedState(name, () => new WeakMap<object, V>());
}
