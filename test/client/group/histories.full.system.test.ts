/** Many seeds of each history, also with the real client of each release that has groups. */
import { describe, it } from 'vitest';
import type * as clientModule from '../../../src/client/client.js';
import { buildRelease } from '../../suites/compat/history.js';
import { RELEASES } from '../../suites/compat/releases.js';
import * as histories from './histories.js';

const SEEDS = Array.from({ length: 20 }, (_, at) => 100 + at);

describe.each(Object.entries(histories))('%s', (_, history) => {
  it.for(SEEDS)('seed %i', (seed) => history(seed));

  if (history === histories.commonOutage) return;
  for (const release of RELEASES.slice(2))
    it.for(SEEDS)(`seed %i beside workers of ${release.version}`, async (seed, context) => {
      const build = await buildRelease(release, context);
      await history(seed, (build.load('./dist/client/client.js') as typeof clientModule).createClient);
    });
});
