import { describe, expect, it } from 'vitest';
import { brandError } from '../../src/base/error-brand.js';

/** Returns new classes, as each copy of the package has. */
function copy(): Record<'Base' | 'Branded' | 'Unbranded', new () => Error> {
  class Base extends Error {}
  class Branded extends Base {}
  class Unbranded extends Base {}
  brandError(Base, 'Base');
  brandError(Branded, 'Branded');
  return { Base, Branded, Unbranded };
}

describe('instanceof with a branded class', () => {
  const [one, other] = [copy(), copy()];

  it('accepts the errors of another copy and of its subclasses', () => {
    expect(new one.Branded() instanceof other.Branded).toBe(true);
    expect(new one.Unbranded() instanceof other.Base).toBe(true);
  });

  it('rejects a base class, a sibling and other values', () => {
    const values: unknown[] = [new one.Base(), new one.Unbranded(), new Error(), other.Branded.prototype, null, 'x'];
    expect(values.filter((value) => value instanceof other.Branded)).toEqual([]);
  });

  it("works as usual for a user's subclass", () => {
    expect(new one.Unbranded() instanceof one.Unbranded).toBe(true);
    expect(new one.Branded() instanceof one.Unbranded).toBe(false);
  });
});
