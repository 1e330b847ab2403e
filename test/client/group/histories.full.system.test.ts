/** Many seeds of each history, also with the real client of the last release. */
import { describe, it } from 'vitest';
import type { createClient } from '../../../src/client/client.js';
import { buildRelease } from '../../suites/compat/history.js';
import { LAST_RELEASE } from '../../suites/compat/releases.js';
import * as histories from './histories.js';

const SEEDS = Array.from({ length: 20 }, (_, at) => 100 + at);

describe.each(Object.entries(histories))('%s', (_, history) => {
  it.for(SEEDS)('seed %i', (seed) => history(seed));

  if (history === histories.commonOutage) return;
  it.for(SEEDS)(`seed %i beside workers of ${LAST_RELEASE.version}`, async (seed, context) => {
    const build = await buildRelease(LAST_RELEASE, context);
    const released = build.load('./dist/client/client.js') as { createClient: typeof createClient };
    await history(seed, released.createClient);
  });
});
