/** Starts a load process and sends it commands. */
import { fileURLToPath } from 'node:url';
import { killProcess, startProcess } from '../processes.js';

/** @typedef {import('./child.js').Commands} Commands */

const CHILD = fileURLToPath(new URL('child.js', import.meta.url));
/** No command takes this long unless a client hangs. */
const COMMAND_LIMIT_MS = 300_000;

export class Load {
  child = startProcess([process.execPath, CHILD], ['ignore', 'inherit', 'inherit', 'ipc']);
  #choice;
  #nextId = 0;
  /** @type {Map<number, (response: { result?: any, error?: string }) => void>} */
  #pending = new Map();

  /** @param {import('./recipes/recipe.js').RecipeChoice} choice */
  constructor(choice) {
    this.#choice = choice;
    this.child.on('message', (/** @type {any} */ response) => this.#pending.get(response.id)?.(response));
    this.child.once('exit', () => {
      for (const settle of this.#pending.values()) settle({ error: 'the load process has exited' });
    });
  }

  /** @param {{ address: string }} server */
  connect({ address }) {
    return this.run('connect', { choice: this.#choice, address });
  }

  /**
   * @template {keyof Commands} Name
   * @param {Name} command
   * @param {Parameters<Commands[Name]>[0]} [argument]
   * @returns {Promise<Awaited<ReturnType<Commands[Name]>>>}
   */
  run(command, argument) {
    const id = this.#nextId++;
    return new Promise((done, fail) => {
      const timer = setTimeout(() => settle({ error: 'timed out' }), COMMAND_LIMIT_MS);
      const settle = (/** @type {{ result?: any, error?: string }} */ { result, error }) => {
        clearTimeout(timer);
        this.#pending.delete(id);
        if (error === undefined) done(result);
        else fail(new Error(`${command}: ${error}`));
      };
      this.#pending.set(id, settle);
      this.child.send({ id, command, argument }, (error) => error && settle({ error: error.message }));
    });
  }

  /** Kills the process. Its leases stay until they expire. */
  kill() {
    return killProcess(this.child);
  }
}
