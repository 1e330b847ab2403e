/** The current build still offers what each release offered. These checks need only Node. */
import { describe, expect, it } from 'vitest';
import { ROOT } from '../../process/harness/package.js';
import { breaksOf, DECLARATIONS_FILE, readBaseline, releases, TEST_LIMIT_MS } from './baselines.js';
import { declarationBreaks } from './types/program.js';

describe('the current build keeps', { timeout: TEST_LIMIT_MS }, () => {
  it.each(releases())('the type signatures of release %s', (release) => {
    expect(declarationBreaks(ROOT, readBaseline(release, DECLARATIONS_FILE))).toEqual([]);
  });

  it.each([
    ['every export', 'exports'],
    ['the flags and JSON fields of the everyday commands', 'commands'],
    ['the gRPC methods and errors, HTTP routes and metrics of a node', 'node'],
  ] as const)('%s', async (_name, surface) => {
    expect(await breaksOf(surface)).toEqual([]);
  });
});
