/** `PAYMENTS_SEED` chooses the payments, their producers and the order of the faults. It cannot fix the timing. */
import { expect, it } from 'vitest';
import { nextInt } from '../../../src/base/random.js';
import { stream } from '../../suites/sim/random.js';
import { until } from '../../support/until.js';
import { goMissing } from '../../suites/clients/go/toolchain.js';
import { javaMissing } from '../../suites/clients/java/toolchain.js';
import { pythonMissing } from '../../suites/clients/python/environment.js';
import { faultsOf } from './faults.js';
import { BATCH_SIZE, DOMAINS, Producers } from './producers.js';
import { startRoute } from './route.js';

const SEED = Number(process.env['PAYMENTS_SEED'] ?? 1);
const PAYMENTS = 20_000;
const LANES = 4;

it(`the receiver gets exactly the committed payments, in order, through all faults (seed ${SEED})`, async (context) => {
  const missing = pythonMissing ?? goMissing ?? javaMissing;
  if (missing !== undefined) context.skip(missing);
  const route = await startRoute(context, 3);
  await route.migrate();
  const producers = await Producers.start(route);
  const { adapters, batches } = producers;
  const receivers = [await route.startReceiver()];
  const dispatchers = Array.from({ length: 3 }, route.startDispatcher);
  const polling = { everyMs: 100, more: () => [...dispatchers, ...receivers].map(({ stderr }) => stderr).join('\n') };
  const faults = Object.values(faultsOf(route, dispatchers, receivers)).flatMap((fault) => [fault, fault]);
  const [rounds, schedule] = [faults.length, stream(SEED, 'faults')];

  // A round has one fault and one paused producer. The fault strikes when both production and delivery have begun.
  for (let round = 0; round < rounds; round++) {
    const [fault = expect.unreachable()] = faults.splice(nextInt(schedule, 0, faults.length - 1), 1);
    const [sent, received] = [batches.length + nextInt(schedule, 10, 40), route.received().length];
    const strike = async (): Promise<void> => {
      await until('traffic', () => batches.length >= sent && route.received().length > received, polling);
      const paused = adapters[round % adapters.length] ?? expect.unreachable();
      await Promise.all([fault(), producers.pausePastTtl(stream(SEED, `pause ${round}`), paused)]);
    };
    const lanes = Array.from({ length: LANES }, (_, lane) =>
      producers.produce(stream(SEED, `lane ${round} ${lane}`), PAYMENTS / BATCH_SIZE / rounds / LANES),
    );
    await Promise.all([strike(), ...lanes]);
  }
  await until('an empty outbox', route.isEmpty, { ...polling, limitMs: 300_000 });

  const { committed, received } = await producers.verify();
  expect(received.length).toBeGreaterThanOrEqual(PAYMENTS);
  for (const adapter of adapters) {
    const domains = new Set(committed.filter((batch) => batch.adapter === adapter).map(({ domain }) => domain));
    expect(domains.size, 'the domains of one language').toBeGreaterThan(DOMAINS.length / 2);
  }
  expect(dispatchers.filter(({ running }) => running).length, polling.more()).toBe(3);

  const count = (outcome: string): string => `${batches.filter((each) => each.outcome === outcome).length} ${outcome}`;
  const reports = receivers.flatMap(({ lines }) => lines);
  const duplicates = reports.filter((line) => line === 'duplicate').length;
  const pauses = reports.filter((line) => line.startsWith('throttled')).join(', ');
  const large = received.filter((body) => body.includes('"memo"')).length;
  expect(large).toBeGreaterThan(0);
  const outcomes = ['committed', 'stale', 'work', 'limit', 'failed'].map(count).join(', ');
  await context.annotate(
    `${received.length} payments, ${large} large, ${duplicates} duplicates; ${pauses}; transactions: ${outcomes}`,
  );
});
