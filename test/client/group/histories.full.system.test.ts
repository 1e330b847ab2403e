/** Many seeds of each history, also with the real client of each release that has groups. */
import { describe, it } from 'vitest';
import type { Client, ConnectOptions } from '../../../src/client/index.js';
import type { Network } from '../../../src/client/ports.js';
import type { Runtime } from '../../../src/client/runtime.js';
import { buildRelease } from '../../suites/compat/history.js';
import { isBefore, RELEASES } from '../../suites/compat/releases.js';
import * as histories from './histories.js';

/** The private module of the releases up to 0.5.0, which take the parts of a network one by one. */
interface EarlyModule {
  createClient(
    options: ConnectOptions,
    runtime: Runtime,
    open: Network['open'],
    openWatch: Network['openWatch'],
  ): Client;
}

interface LaterModule {
  createClient(options: ConnectOptions, runtime: Runtime, network: Network): Client;
}

const SEEDS = Array.from({ length: 20 }, (_, at) => 100 + at);

describe.each(Object.entries(histories))('%s', (_, history) => {
  it.for(SEEDS)('seed %i', (seed) => history(seed));

  if (history === histories.commonOutage) return;
  for (const release of RELEASES.slice(2))
    it.for(SEEDS)(`seed %i beside workers of ${release.version}`, async (seed, context) => {
      const build = await buildRelease(release, context);
      const released = build.load('./dist/client/client.js');
      await history(seed, (options, runtime, network) =>
        isBefore(release.version, '0.6.0')
          ? (released as EarlyModule).createClient(options, runtime, network.open, network.openWatch)
          : (released as LaterModule).createClient(options, runtime, network),
      );
    });
});
