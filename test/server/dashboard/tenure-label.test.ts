import { expect, it } from 'vitest';
import type { Tenure } from '../../../src/server/dashboard/api/types.js';
import { tenureLabel } from '../../../src/server/dashboard/model/history.js';

it('marks a release whose work went wrong, and no other', () => {
  const toneOf = (note: string) => tenureLabel({ reason: 'released', note } as Tenure).tone;
  expect(toneOf('time limit')).toBe('bad');
  expect(toneOf('')).not.toBe('bad');
});

it.each(['withdrawn', 'left_queue'])('does not show a grant that ended as %s as work', (reason) => {
  expect(tenureLabel({ reason } as Tenure).text).toBe('never received');
});
