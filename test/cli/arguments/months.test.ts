/** Other tools write months as `6M`, which would be six minutes here. */
import { expect, it } from 'vitest';
import { run } from '../kit.js';

it.each([
  ['token create ci --operator --expires-in 6M', true],
  ['token create ci --operator --expires-in 6m', false],
  ['token create ci --operator --expires-in 1H30M', false],
  ['acquire a --ttl-ms 6M', true],
  ['history --since 6M', true],
  ['history --since 6m', false],
])('%s is rejected: %s', async (line, isRejected) => {
  const { code, err } = await run(line);
  expect([code === 2, err.includes('write 6m for minutes, or 180d for months')]).toEqual([isRejected, isRejected]);
});
