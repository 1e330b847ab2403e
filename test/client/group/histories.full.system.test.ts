/** Many seeds of each history, also with the real client of 0.3.0 in the group. */
import { describe, it } from 'vitest';
import type * as clientModule from '../../../src/client/client.js';
import { buildRelease } from '../../compat/history.js';
import { RELEASES } from '../../compat/releases.js';
import * as histories from './histories.js';

const SEEDS = Array.from({ length: 20 }, (_, at) => 100 + at);

describe.each(Object.entries(histories))('%s', (_, history) => {
  it.for(SEEDS)('seed %i', (seed) => history(seed));

  if (history === histories.commonOutage) return;
  it.for(SEEDS)('seed %i beside workers of 0.3.0', async (seed, context) => {
    const build = await buildRelease(RELEASES[2], context);
    await history(seed, (build.load('./dist/client/client.js') as typeof clientModule).createClient);
  });
});
