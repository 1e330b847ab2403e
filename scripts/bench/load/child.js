/** The load process. It runs the commands that `load.js` sends, so that its CPU time is that of one client. */
import { closedLoop, failover, openLoop } from './loops.js';
import { openRecipe } from './recipes/recipe.js';

const FILL_IN_FLIGHT = 1_024;

/** @type {import('./recipes/recipe.js').Recipe} */
let recipe;
let stop = new AbortController();
/** @type {import('../../../dist/client/index.js').Lease[]} */
const held = [];

function fencepostClient() {
  if (recipe.client === undefined) throw new Error('this command needs the client of Fencepost');
  return recipe.client;
}

const COMMANDS = {
  /** @param {{ choice: import('./recipes/recipe.js').RecipeChoice, address: string }} target */
  async connect({ choice, address }) {
    recipe = await openRecipe(choice, address);
  },

  disconnect: async () => void (await recipe.close()),

  /** @param {Parameters<typeof closedLoop>[1]} load */
  closedLoop: (load) => closedLoop(recipe, load),

  /** @param {Parameters<typeof openLoop>[1]} load */
  openLoop(load) {
    stop = new AbortController();
    return openLoop(recipe, load, stop.signal);
  },

  stopOpenLoop: async () => stop.abort(),

  /** @param {number} leaderPid */
  failover: (leaderPid) => failover(recipe, leaderPid),

  /**
   * Acquires the domains `held/<n % 100>/<n>`, which the client then renews. A prefix thus selects an even sample.
   * @param {{ from: number, to: number, ttlMs: number }} leases
   */
  async hold({ from, to, ttlMs }) {
    const client = fencepostClient();
    let next = from;
    const fill = async () => {
      for (let n = next++; n < to; n = next++) held.push(await client.acquire(`held/${n % 100}/${n}`, { ttlMs }));
    };
    await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, fill));
  },

  countLost: async () => held.filter(({ state }) => state === 'lost').length,

  /**
   * Starts watchers that read every change of the cycles until the client closes.
   * @param {number} count
   */
  async watch(count) {
    const watchers = Array.from({ length: count }, () => fencepostClient().observe('bench/'));
    await Promise.all(watchers.map((watcher) => watcher.next()));
    // A watcher that fails ends this process, and so the measurement.
    watchers.forEach(async (watcher) => {
      while (!(await watcher.next()).done);
    });
  },
};

/** @typedef {typeof COMMANDS} Commands */

process.on('message', async (/** @type {{ id: number, command: keyof Commands, argument: never }} */ message) => {
  const { id, command, argument } = message;
  try {
    process.send?.({ id, result: await COMMANDS[command](argument) });
  } catch (error) {
    process.send?.({ id, error: String(error) });
  }
});
process.on('disconnect', () => process.exit());
