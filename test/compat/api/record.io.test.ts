import { describe, expect, it } from 'vitest';
import { ROOT } from '../../process/harness/package.js';
import { releases } from './baselines.js';
import { main } from './record.js';

describe('recording a baseline', () => {
  it.each(releases())('refuses to overwrite release %s', async (release) => {
    const said: string[] = [];
    expect(await main([release, ROOT], (line) => said.push(line))).toBe(2);
    expect(said).toEqual([expect.stringContaining('already has a baseline')]);
  });
});
