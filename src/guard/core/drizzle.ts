/** Recognises Drizzle's objects without loading Drizzle. */

/** Drizzle's export `entityKind`. Each class has its name under this key, where a minifier leaves it alone. */
const ENTITY_KIND = Symbol.for('drizzle:entityKind');

/** Returns the names of the Drizzle classes of `value`, from its own class to its base class. Other values have none. */
export function drizzleKindsOf(value: unknown): string[] {
  const kinds: string[] = [];
  const own: unknown = typeof value === 'object' ? value?.constructor : undefined;
  for (let type = own; typeof type === 'function'; type = Object.getPrototypeOf(type))
    if (ENTITY_KIND in type) kinds.push(String(type[ENTITY_KIND]));
  return kinds;
}

/** Whether `value` is an instance of one of Drizzle's classes, such as a transaction or a query builder. */
export function isDrizzleEntity(value: unknown): value is object {
  const type: unknown = typeof value === 'object' ? value?.constructor : undefined;
  return typeof type === 'function' && ENTITY_KIND in type;
}
