/** `PAYMENTS_SEED` chooses the payments, their producers and the order of the faults. It cannot fix the timing. */
import { expect, it } from 'vitest';
import { nextInt } from '../../../src/base/random.js';
import { stream } from '../../sim/random.js';
import { until } from '../../support/until.js';
import { goMissing } from '../../process/go/toolchain.js';
import type { Child } from '../../process/harness/child.js';
import { javaMissing } from '../../process/java/toolchain.js';
import { pythonMissing } from '../../process/python/environment.js';
import { BATCH_SIZE, DOMAINS, Producers } from './producers.js';
import { ofDomain, type Route, startRoute } from './route.js';

const SEED = Number(process.env['PAYMENTS_SEED'] ?? 1);
const PAYMENTS = 20_000;
const LANES = 4;

const isSending = ({ running, stderr }: Child): boolean =>
  running && stderr.lastIndexOf(' sending: ') > stderr.lastIndexOf(' resigned: ');

/** Each fault waits for the evidence that it has happened. A replacement goes to the front of its list. */
function faultsOf(route: Route, dispatchers: Child[], receivers: Child[]): (() => Promise<void>)[] {
  const { cluster, database } = route;
  const sender = (except?: Child) =>
    until('a sender', () => dispatchers.find((each) => each !== except && isSending(each)));
  return [
    async function killSender() {
      await (await sender()).kill();
      await sender();
      dispatchers.unshift(route.startDispatcher());
    },
    async function pauseSender() {
      const paused = await sender();
      const logged = paused.stderr.length;
      paused.signal('SIGSTOP');
      await sender(paused);
      paused.signal('SIGCONT');
      await paused.until('its resignation', () => paused.stderr.includes(' resigned: ', logged));
    },
    () => database.crashAndRecover(),
    async function killReceiver() {
      receivers[0]?.signal('SIGUSR2');
      expect(await receivers[0]?.untilExit()).toBe('SIGKILL');
      receivers.unshift(await route.startReceiver());
      await receivers[0]?.untilOutput(/duplicate/);
    },
    async function killLeader() {
      const leader = await cluster.untilLeader();
      await cluster.kill(leader);
      expect(await cluster.untilLeader()).not.toBe(leader);
      cluster.start(leader);
      await cluster.untilAllServe();
    },
  ];
}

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
  const faults = faultsOf(route, dispatchers, receivers).flatMap((fault) => [fault, fault]);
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

  const [committed, received] = [await producers.committed(), route.received()];
  expect(received.length).toBeGreaterThanOrEqual(PAYMENTS);
  expect(received.length).toBe(committed.length * BATCH_SIZE);
  const payments = committed.flatMap((batch) => batch.payments);
  for (const domain of DOMAINS) expect(ofDomain(received, domain), domain).toEqual(ofDomain(payments, domain));
  for (const [id, batch] of batches.entries())
    if (batch.outcome !== 'failed')
      expect(committed.includes(batch), `batch ${id}: ${batch.outcome}`).toBe(batch.outcome === 'committed');
  for (const adapter of adapters) {
    const domains = new Set(committed.filter((batch) => batch.adapter === adapter).map(({ domain }) => domain));
    expect(domains.size, 'the domains of one language').toBeGreaterThan(DOMAINS.length / 2);
  }
  expect(dispatchers.filter(({ running }) => running).length, polling.more()).toBe(3);

  const count = (outcome: string): string => `${batches.filter((each) => each.outcome === outcome).length} ${outcome}`;
  const duplicates = receivers.flatMap(({ lines }) => lines.slice(1)).length;
  const outcomes = ['committed', 'stale', 'work', 'limit', 'moved_back', 'failed'].map(count).join(', ');
  await context.annotate(`${received.length} payments, ${duplicates} duplicates; transactions: ${outcomes}`);
});
