import { expect, it } from 'vitest';
import { problemsOf } from './record.js';

it('allows a count to fall, or to grow by 2 %', () => {
  expect(problemsOf({ fallen: 50, grown: 102 }, { fallen: 100, grown: 100 })).toEqual([]);
});

it.each([
  [{ calls: 103 }, 'calls has grown from 100 to 103'],
  [{ calls: 0 }, 'calls was not counted'],
  [{ calls: NaN }, 'calls was not counted'],
  [{}, 'calls was not counted'],
  [{ calls: 100, steps: 1 }, 'steps has no record'],
])('rejects %j', (counts, problem) => {
  expect(problemsOf(counts, { calls: 100 })).toEqual([expect.stringContaining(problem)]);
});
