/** Random faults of nodes, clients and proxies at once. Only the general checkers apply to them. */
import type { Domain } from '../../../../../../src/base/ids.js';
import { nextInt, nextUint32 } from '../../../../../../src/base/random.js';
import type { LifelineHolder } from '../../../clients/lifeline-holder.js';
import { between, chance, pick, skewed, weighted } from '../../../random.js';
import { SimProxy } from '../../../rpc/proxy.js';
import type { FaultKind } from '../../kinds.js';
import type { Stage } from '../stage.js';
import type { Route } from './route.js';

const CLIENTS = 4;
const FAULTS = 10;
const FAULT_MS = [50, 3_500] as const;
const TTL_MS = 8_000;
const ORDINARY_FAULTS: readonly FaultKind[] = [
  'kill',
  'power',
  'stop',
  'pause',
  'suspend',
  'wall jump',
  'disk stall',
  'isolate',
  'isolate leader',
  'one way',
  'clog',
  'refuse',
  'client pause',
  'client suspend',
  'client cut',
];

/** Resolves when the last fault has ended. */
export async function storm(stage: Stage, route: Route): Promise<void> {
  const { random, world } = stage;
  const shared = new SimProxy();
  const clients = Array.from({ length: CLIENTS }, () => startClient(stage, route, shared));
  const weights = (['ordinary', 'transfer', 'kill', 'proxy'] as const).map(
    (kind) => [kind, skewed(random, 1, 10) * (kind === 'ordinary' ? 3 : 1)] as const,
  );
  for (let left = FAULTS; left > 0; left--) {
    await stage.wait(skewed(random, 20, 2_000));
    const ms = skewed(random, ...FAULT_MS);
    const client = pick(random, clients);
    switch (weighted(random, weights)) {
      case 'ordinary':
        stage.inject(pick(random, ORDINARY_FAULTS), { ms, seed: nextUint32(random) });
        break;
      case 'transfer':
        stage.begin(stage.call(stage.other(), { type: 'transferLeadership', to: stage.other().node }));
        break;
      case 'kill':
        client.stop();
        clients[clients.indexOf(client)] = startClient(stage, route, shared);
        break;
      case 'proxy':
        client.proxy.state = pick(random, ['up', 'full', 'down']);
        for (const close of client.proxy.drop(chance(random, 200)))
          world.scheduler.after(chance(random, 300) ? between(random, 0, ms) : 0, close);
        world.scheduler.after(ms, () => (client.proxy.state = 'up'));
    }
  }
  await stage.wait(FAULT_MS[1]);
}

/** The client holds a domain of its own, and competes for a lock, a semaphore or a shared lease. */
function startClient(stage: Stage, route: Route, shared: SimProxy): LifelineHolder {
  const { random } = stage;
  const client = route.start(chance(random, 600) ? { proxy: shared } : {});
  const { name, ...terms } = pick(random, [
    { name: 'lock' },
    { name: 'lock', coolDownMs: 500 },
    { name: 'lock', minHoldMs: 3_000 },
    { name: 'slots', slots: 2 },
    { name: 'data', shared: true },
  ]);
  const contended = { ...terms, domain: `${route.name}/${name}` as Domain, waitMs: TTL_MS };
  for (const fields of [contended, { crashGraceMs: nextInt(random, 1_000, 2_500) }])
    stage.begin(client.hold(route.request(client, { ...fields, ttlMs: TTL_MS })));
  return client;
}
