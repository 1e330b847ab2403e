import { describe, expect, it } from 'vitest';
import { applyPatch, patchedFunction, PatchMismatch } from './patch.js';

const SOURCE = `export function first(): number {
  return 1;
}

function second(
  value: number,
): number {
  return value + 1;
}

class Third {
  #hidden(value: number): number {
    return value + 2;
  }
}
`;

describe('a source patch', () => {
  it('replaces its single match', () => {
    const patch = { file: 'a.ts', text: 'return 1;', replacement: 'return 7;' };
    expect(applyPatch(SOURCE, patch)).toBe(SOURCE.replace('return 1;', 'return 7;'));
  });

  it('fails if its text is not found', () => {
    const patch = { file: 'a.ts', text: 'return 3;', replacement: '' };
    expect(() => applyPatch(SOURCE, patch)).toThrow(new PatchMismatch(patch, 0));
    expect(() => applyPatch(SOURCE, patch)).toThrow('a patch of a.ts must match exactly one place and matches 0');
  });

  it('fails if its text occurs twice', () => {
    const patch = { file: 'a.ts', text: 'return value', replacement: 'return' };
    expect(() => applyPatch(SOURCE, patch)).toThrow(new PatchMismatch(patch, 2));
  });

  it.each([
    ['return 1;', 'first'],
    ['value + 1', 'second'],
    ['value + 2', '#hidden'],
    ['function second(', 'second'],
  ])('finds the function that contains %j', (text, name) => {
    expect(patchedFunction(SOURCE, { file: 'a.ts', text, replacement: '' })).toBe(name);
  });
});
