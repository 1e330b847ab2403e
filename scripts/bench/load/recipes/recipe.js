/** A recipe is the usual way to take a lock with a fencing token from one system. */

/** @typedef {{ release(): Promise<unknown> }} Lock */

/**
 * @typedef {object} Recipe
 * @property {(name: string) => Promise<Lock>} acquire takes a free lock, and throws if it is held
 * @property {(name: string) => Promise<Lock>} queue waits for a lock in order of arrival
 * @property {() => Promise<unknown>} close
 * @property {import('../../../../dist/client/index.js').Client} [client] the client of a Fencepost build
 */

/** @typedef {{ name: 'fencepost' | 'unary' | 'etcd' | 'zookeeper' | 'redis', root?: string }} RecipeChoice */

/** The TTL of every lock or session. It is the default of Fencepost. */
export const TTL_MS = 15_000;

/**
 * Loads only the chosen recipe, so that a load process holds one client library.
 * @param {RecipeChoice} choice
 * @param {string} address
 * @returns {Promise<Recipe>}
 */
export async function openRecipe({ name, root }, address) {
  const { open } = await import(`./${name}.js`);
  return open(address, root);
}
