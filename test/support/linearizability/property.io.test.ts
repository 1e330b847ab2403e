/** The checker accepts valid random histories, and detects a single wrong response in them. */
import { describe, expect, it } from 'vitest';
import { createRandom } from '../../../src/base/random.js';
import { judge } from './check-history.js';
import { corrupt, type Corruption, CORRUPTIONS } from './corrupt-history.js';
import { randomHistory, type Shape } from './random-history.js';
import { EXTENDED_TAG, FULL_TAG, sized } from '../gate.js';

const SHAPE: Shape = {
  operations: 150,
  domains: 1,
  gapMs: 200,
  delayMs: 100,
  lostPercent: 5,
  keep: 1_000,
  expiry: 1.01,
};

const shapes: Record<string, Shape> = {
  'one domain': SHAPE,
  'three domains': { ...SHAPE, domains: 3 },
  'many concurrent calls': { ...SHAPE, delayMs: 2_000 },
  'many lost responses': { ...SHAPE, lostPercent: 40 },
  'requests that are forgotten soon': { ...SHAPE, keep: 2, lostPercent: 20 },
  'no concurrent calls': { ...SHAPE, delayMs: 0, lostPercent: 0 },
};

describe('the checker accepts valid random histories with', () => {
  it.each(Object.entries(shapes))('%s', { tags: [EXTENDED_TAG] }, (_, shape) => {
    for (let seed = 1; seed <= sized(5, 25); seed++) {
      const { operations, granted } = randomHistory(seed, shape);
      expect(judge(operations, { granted }), `seed ${seed} with the log`).toEqual({ type: 'holds' });
      expect(judge(operations), `seed ${seed} without`).toEqual({ type: 'holds' });
    }
  });

  it('20,000 operations', { tags: [FULL_TAG] }, () => {
    const { operations, granted } = randomHistory(7, { ...SHAPE, operations: 20_000, domains: 4 });
    expect(judge(operations, { granted })).toEqual({ type: 'holds' });
  });
});

/** The share of corrupted histories that the checker must reject. */
const DETECTION_RATE = 0.97;
/** These corruptions may leave a history valid: no other call saw the lease, or the new response was possible too. */
const LOWER_DETECTION_RATES: Partial<Record<Corruption, number>> = {
  'a grant that says it was not done': 0.75,
  'a domain shown held': 0.85,
};

describe('the checker usually detects', () => {
  const histories = Array.from({ length: 40 }, (_, seed) => ({ seed, ...randomHistory(seed, SHAPE) }));

  it.each(Object.keys(CORRUPTIONS) as Corruption[])('%s', (how) => {
    const verdicts = histories.flatMap(({ seed, operations, granted }) => {
      const wrong = corrupt(operations, how, createRandom(seed));
      return wrong === undefined ? [] : [judge(wrong, { granted }).type];
    });
    expect(verdicts.length).toBeGreaterThan(10);
    expect(verdicts).not.toContain('unknown');
    const found = verdicts.filter((verdict) => verdict === 'violated').length;
    expect(found / verdicts.length).toBeGreaterThanOrEqual(LOWER_DETECTION_RATES[how] ?? DETECTION_RATE);
  });

  it('a leader that ends leases early', () => {
    const early = { ...SHAPE, delayMs: 20, expiry: 0.7 };
    const verdicts = Array.from({ length: 40 }, (_, seed) => judge(randomHistory(seed, early).operations).type);
    const found = verdicts.filter((verdict) => verdict === 'violated').length;
    expect(found / verdicts.length).toBeGreaterThanOrEqual(DETECTION_RATE);
  });
});
