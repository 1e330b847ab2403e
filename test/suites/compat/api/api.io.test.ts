/** The current build still offers what each release offered. These checks need Node and git history. */
import { describe, expect, it } from 'vitest';
import { ROOT } from '../../../support/processes/package.js';
import { buildRelease } from '../history.js';
import { RELEASES, runOfRelease } from '../releases.js';
import { breaksOf, TEST_LIMIT_MS } from './baselines.js';
import { declarationBreaks, freezeDeclarations } from './types/program.js';

describe('the current build keeps', { timeout: TEST_LIMIT_MS }, () => {
  for (const release of RELEASES)
    it(`the type signatures of release ${release.version}`, runOfRelease(release), async (context) => {
      const { root } = await buildRelease(release, context);
      expect(declarationBreaks(ROOT, freezeDeclarations(root))).toEqual([]);
    });

  it.each([
    ['every export', 'exports'],
    ['the flags and JSON fields of the everyday commands', 'commands'],
    ['the gRPC methods and errors, HTTP routes and metrics of a node', 'node'],
  ] as const)('%s', async (_name, surface) => {
    expect(await breaksOf(surface)).toEqual([]);
  });
});
