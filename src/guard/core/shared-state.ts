/**
 * Returns the map called `name`, which all copies of the package in this realm share. A bundler or Jest may load both
 * the ES modules and the CommonJS build. With a map each, two guards of one resource would not exclude each other.
 * Other versions of the package use the same map, so the shape of its values must stay compatible.
 */
export function sharedWeakMap<V>(name: string): WeakMap<object, V> {
  const realm = globalThis as Record<symbol, WeakMap<object, V> | undefined>;
  return (realm[Symbol.for(`fencepost.guard.${name}`)] ??= new WeakMap());
}
