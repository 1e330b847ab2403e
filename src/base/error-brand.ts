/**
 * Makes `instanceof` recognise the errors of every copy of a class. A process has two copies if a bundler or Jest loads
 * both the ES modules and the CommonJS build. Call it in a static block of each exported error class. `name` must never
 * change. It is a literal because minifiers rename classes.
 */
export function brandError(type: { readonly prototype: Error }, name: string): void {
  const brand = Symbol.for(`fencepost.error.${name}`);
  Object.defineProperty(type.prototype, brand, { value: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (Function.prototype[Symbol.hasInstance].call(this, value)) return true;
      // A subclass inherits this method, and must not match the other errors of its base class.
      return this === type && typeof value === 'object' && value !== null && value !== type.prototype && brand in value;
    },
  });
}
