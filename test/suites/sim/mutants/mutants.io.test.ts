import { describe, expect, it } from 'vitest';
import { profileOf } from '../profiles/draw.js';
import type { RunResult } from '../result.js';
import { compileErrors } from './compiles.js';
import { killedBy, patchedFunctions, thrownIn } from './kill.js';
import { readKillingSeeds } from './killing-seeds.js';
import { needsOwnChecker, patchesOf } from './mutant.js';
import { MUTANTS } from './mutants.js';

describe('the mutants', () => {
  it('have unique names', () => {
    expect(new Set(MUTANTS.map(({ name }) => name)).size).toBe(MUTANTS.length);
  });

  // The gate runs only these seeds, so a rule without one would be unguarded there.
  it('each have a recorded killing seed', () => {
    const seeds = readKillingSeeds();
    const lacking = MUTANTS.filter(({ name }) => !seeds.has(name)).map(({ name }) => name);
    expect(lacking, 'run: npm run mutants -- --only NAME --record').toEqual([]);
  });

  it('have lost no killing seed to a new scenario', () => {
    const taken = [...readKillingSeeds()].filter(([, [seed, profile]]) => profileOf(seed).name !== profile);
    expect(taken, 'run: npm run mutants -- --known-seeds --only NAME --record').toEqual([]);
  });

  it("cover each area, not counting those that only a feature's own checker kills", () => {
    const harmful = MUTANTS.filter((each) => !needsOwnChecker(each));
    const of = (...areas: string[]): number => harmful.filter(({ area }) => areas.includes(area)).length;
    expect(harmful.length).toBeGreaterThanOrEqual(55);
    expect(of('lease', 'client')).toBeGreaterThanOrEqual(14);
    expect(of('storage')).toBeGreaterThanOrEqual(8);
    expect(of('forming')).toBeGreaterThanOrEqual(5);
  });

  it('match the sources exactly once each, and compile', () => {
    expect(compileErrors(MUTANTS.map(patchesOf))).toEqual([]);
  }, 120_000);

  it('patch functions that a stack trace can name', () => {
    const nowhere = MUTANTS.filter((each) => patchedFunctions(each).size === 0).map(({ name }) => name);
    expect(nowhere).toEqual([]);
  });
});

const STACK = `AssertionFailed: the log would be cut at 3
    at assert (/fencepost/src/base/assert.ts:18:9)
    at cutEntries$1 (/fencepost/src/core/raft/log.ts:61:3)
    at cutLog (/fencepost/src/core/raft/persist.ts:40:3)`;

function failed(by: 'check' | 'assertion' | 'relation', code: string, text: string): RunResult {
  return {
    seed: 1,
    failure: { by, code, text, at: 0 },
    digest: '',
    events: 0,
    grants: 0,
    counts: {},
    trace: [],
    faults: [],
  };
}

describe('a kill', () => {
  it('is named by the function that threw', () => {
    expect(thrownIn(STACK)).toBe('cutEntries');
    expect(thrownIn(STACK.replace('at assert', 'at new AssertionFailed'))).toBe('cutEntries');
    expect(thrownIn(STACK.replace('at assert', 'at violation'))).toBe('cutEntries');
    expect(thrownIn('    at Renewer.#answered (/fencepost/src/client/lease/renewer.ts:1:1)')).toBe('#answered');
    expect(thrownIn(STACK.replace('cutEntries$1', 'Array.<anonymous>'))).toBe('cutLog');
    expect(thrownIn(STACK.replace(/cutEntries.*/, 'Array.map (<anonymous>)'))).toBe('cutLog');
    expect(thrownIn('no stack')).toBeUndefined();
  });

  it('comes only from a checker, the refinement check or an assertion in an unpatched function', () => {
    const patched = new Set(['cutLog']);
    expect(killedBy(failed('check', 'ES', ''), patched, 'all')).toBe('ES');
    expect(killedBy(failed('relation', 'append', ''), patched, 'all')).toBe('relation append');
    expect(killedBy(failed('assertion', 'NOCRASH', STACK), patched, 'all')).toBe('assertion in cutEntries');
    expect(killedBy(failed('assertion', 'NOCRASH', STACK), new Set(['cutEntries']), 'all')).toBeUndefined();
    expect(killedBy(failed('assertion', 'NOCRASH', 'no stack'), patched, 'all')).toBeUndefined();
    expect(killedBy(failed('check', 'NOCRASH', STACK), patched, 'all')).toBeUndefined();
    expect(killedBy(failed('check', 'HUNG', ''), patched, 'all')).toBeUndefined();
    expect(killedBy({ ...failed('check', 'ES', ''), failure: undefined }, patched, 'all')).toBeUndefined();
  });

  it('comes only from the refinement check when that is the only checker selected', () => {
    expect(killedBy(failed('check', 'ES', ''), new Set(), 'relation')).toBeUndefined();
    expect(killedBy(failed('relation', 'append', ''), new Set(), 'relation')).toBe('relation append');
  });
});
