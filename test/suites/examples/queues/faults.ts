/** The faults of a seeded run. The seed chooses their order, victims and lengths, but real timing still varies. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nextInt, type Random } from '../../../../src/base/random.js';
import type { TestCluster } from '../../../../src/testing/cluster.js';
import { until } from '../../../support/until.js';
import type { Worker } from '../worker.js';
import type { Shop } from './shop.js';

const WORKERS = 3;
/** The TTL of the examples. */
const TTL_MS = 3_000;
const FAULTS = [
  ...(['pause', 'pause', 'pause', 'kill', 'kill', 'restart'] as const),
  ...(['killLeader', 'killLeader', 'stopCluster', 'switchDatabase', 'crashDatabase', 'crashRedis'] as const),
];

type Fault = (typeof FAULTS)[number];

export function shuffledFaults(random: Random): Fault[] {
  const shuffled: Fault[] = [];
  for (const fault of FAULTS) shuffled.splice(nextInt(random, 0, shuffled.length), 0, fault);
  return shuffled;
}

function hasGivenUp(worker: Worker | undefined): boolean {
  return /Connection to broker lost.*Unrecoverable error/s.test(worker?.output ?? '');
}

/** Starts the workers. The returned function injects one fault, and repairs it. */
export function startFleet(shop: Shop, cluster: TestCluster, random: Random): (fault: Fault) => Promise<void> {
  const workers: Worker[] = [];
  const start = (index: number): void => {
    const worker = shop.startWorker(cluster);
    workers[index] = worker;
    // The README asks for a supervisor, because Celery can exit when it loses Redis.
    worker.process.once('close', (code) => {
      if (code !== null && workers[index] === worker && hasGivenUp(worker)) start(index);
    });
  };
  for (let index = 0; index < WORKERS; index++) start(index);

  return async (fault) => {
    const index = nextInt(random, 0, WORKERS - 1);
    await until('the supervisor', () => !hasGivenUp(workers[index]));
    const victim = workers[index];
    if (victim?.running !== true) throw new Error(`a worker has exited by itself: ${victim?.output ?? ''}`);
    switch (fault) {
      case 'pause':
        victim.signal('SIGSTOP');
        await sleep(nextInt(random, TTL_MS + 1_000, 2 * TTL_MS));
        victim.signal('SIGCONT');
        break;
      case 'kill':
        await victim.kill();
        start(index);
        break;
      case 'restart':
        // Only the top process gets the signal, because Celery stops its children itself.
        victim.process.kill('SIGTERM');
        await victim.untilExit();
        start(index);
        break;
      case 'killLeader': {
        const killed = await cluster.killLeader();
        await cluster.leader();
        await cluster.restart(killed);
        break;
      }
      case 'stopCluster':
        for (const id of cluster.ids) await cluster.kill(id);
        // Every lease is lost, and every acquire runs out of time.
        await sleep(nextInt(random, 4 * TTL_MS, 6 * TTL_MS));
        await Promise.all(cluster.ids.map((id) => cluster.restart(id)));
        break;
      case 'switchDatabase':
        await shop.database.switchOver(nextInt(random, 1_000, TTL_MS));
        break;
      case 'crashDatabase':
        await shop.database.crashAndRecover();
        break;
      case 'crashRedis':
        await shop.restartRedis(nextInt(random, 1_000, 2 * TTL_MS));
    }
  };
}
