/** The case in which two holders of one domain race for many rounds, with seeded random pauses. */
import { errorMessage } from '../../base/error-message.js';
import { createRandom, nextInt, type Random } from '../../base/random.js';
import type { Outcome } from '../core/types.js';
import { Actor, assertApplied, check, ITEM, leaseOf, retryUntilSettled, show, sleep } from './check.js';
import type { Between, GuardedStore } from './subject.js';

/** Number of writes that the holder of the lower token attempts in each round. */
const LOSER_WRITES = 3;

export async function race(store: GuardedStore, rounds: number, seed: number): Promise<void> {
  const random = createRandom(seed);
  const actor = new Actor(store);
  for (let round = 0; round < rounds; round++) {
    try {
      // Each holder has its own random stream. With a shared one, scheduling would decide which holder gets a pause.
      await raceOnce(actor, 2 * round + 1, createRandom(nextInt(random, 0, 2 ** 32 - 1)), random);
    } catch (error) {
      const message = errorMessage(error);
      throw new Error(`round ${round} of ${rounds}, seed ${seed}: ${message}`, { cause: error });
    }
  }
}

async function raceOnce(actor: Actor, token: number, loserRandom: Random, winnerRandom: Random): Promise<void> {
  const [low, high] = [leaseOf(token), leaseOf(token + 1)];
  let opened = false;

  const loser = async (): Promise<void> => {
    const pause = randomPause(loserRandom);
    const attempt = async (what: string, operation: () => Promise<Outcome<unknown>>): Promise<void> => {
      await pause();
      const late = opened;
      const outcome = await operation();
      const allowed = late ? ['stale'] : ['applied', 'stale'];
      const when = late ? ', started after its successor had opened,' : '';
      check(allowed.includes(outcome.status), `${what} under token ${low.token}${when} ended as ${show(outcome)}`);
    };
    await attempt('open', () => retryUntilSettled(() => actor.store.open(low)));
    for (let at = 0; at < LOSER_WRITES; at++)
      await attempt('a write', () => actor.write(low, `${token}:${at}`, ITEM, pause));
  };

  const winner = async (): Promise<void> => {
    const pause = randomPause(winnerRandom);
    await pause();
    const handle = await actor.expectOpen(high);
    opened = true;
    // After `open`, only this holder's own writes may change the value.
    const seen = await actor.store.read(high.domain, ITEM);
    await pause();
    await actor.expectValue(seen);
    for (const at of [1, 2]) {
      assertApplied(await handle.write(`${token + 1}:${at}`, pause), `a write of the tenure under token ${high.token}`);
      await pause();
      await actor.expectValue(`${token + 1}:${at}`);
    }
  };

  const [lost, won] = await Promise.allSettled([loser(), winner()]);
  for (const end of [won, lost]) if (end.status === 'rejected') throw end.reason;
  await actor.expectValue(`${token + 1}:2`);
}

/** Returns a function that pauses at random: not at all, for one event loop turn, or for up to 2 ms. */
function randomPause(random: Random): Between {
  return async () => {
    const choice = nextInt(random, 0, 9);
    if (choice < 5) return;
    if (choice < 9) await new Promise((resolve) => setImmediate(resolve));
    else await sleep(nextInt(random, 0, 2));
  };
}
