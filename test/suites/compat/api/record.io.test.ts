import { describe, expect, it } from 'vitest';
import { ROOT } from '../../../support/processes/package.js';
import { RELEASES } from '../releases.js';
import { main } from './record.js';

describe('recording a baseline', () => {
  it.each(RELEASES)('refuses to overwrite release $version', async ({ version }) => {
    const said: string[] = [];
    expect(await main([version, ROOT], (line) => said.push(line))).toBe(2);
    expect(said).toEqual([expect.stringContaining('already has a baseline')]);
  });
});
