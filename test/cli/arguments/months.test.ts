/** `6M` has always meant six minutes, but other tools write months like that. */
import { expect, it } from 'vitest';
import { run } from '../kit.js';

it.each([
  ['token create ci --operator --expires-in 6M', true],
  ['token create ci --operator --expires-in 6m', false],
  ['token create ci --operator --expires-in 1H30M', false],
  ['history --since 6M', true],
  ['history --since 6m', false],
])('%s is accepted, and warns: %s', async (line, warns) => {
  const { code, err } = await run(line);
  expect(code).not.toBe(2);
  expect(err.includes('means 6 minutes, not months')).toBe(warns);
});
