import { expect, it } from 'vitest';
import { run } from '../kit.js';

it.each([
  ['run a --fence mysql://app:hunter2@db/shop -- true', '--fence must be postgres://'],
  ['run a --fence postgres://app:hunter2/@db/shop -- true', '--fence is not a URL'],
  ['run a --shared --fence postgres://db/shop -- true', '--fence cannot be combined with --shared'],
  ['lock a --fence postgres://db/shop', '--fence applies only to a command'],
])('rejects %s', async (line, problem) => {
  const { code, err } = await run(line);
  expect([code, err]).toEqual([2, expect.stringContaining(problem)]);
  expect(err).not.toContain('hunter2');
});
