/**
 * The load process for the TypeScript client of the build that its argument names. It runs the commands that `load.js`
 * sends, so that its CPU time is only that of the clients.
 */
import { createInterface } from 'node:readline';
import { importClient } from '../builds.js';
import { runMember, tally } from './fleet.js';
import { settleGroup } from './group.js';
import { openJob } from './job.js';
import { closedLoop, openLoop } from './loops.js';
import { keep, pulse } from './pulse.js';

const FILL_IN_FLIGHT = 1_024;

const build = process.argv[2] ?? '.';
const { connect } = await importClient(build);

/** @type {import('./loops.js').Client[]} */
let clients = [];
let stop = new AbortController();
/** @type {import('../../../dist/client/index.js').Lease[]} */
const held = [];
/** @type {import('./job.js').Job | undefined} */
let job;

function firstClient() {
  if (clients[0] === undefined) throw new Error('no client is connected');
  return clients[0];
}

/**
 * A target has one list of endpoints for each client.
 * @typedef {{ recipe: string | undefined, endpoints: string[][], tls: import('../setting.js').Tls | undefined }} Target
 */

const COMMANDS = {
  /** @param {Target} target */
  async connect(target) {
    clients = target.endpoints.map((endpoints) => connect({ endpoints, ...(target.tls && { tls: target.tls }) }));
    // A client connects on its first call. The peers' clients also connect before the measurement starts.
    await Promise.all(clients.map((client) => client.status()));
  },

  disconnect: async () => void (await Promise.all(clients.map((client) => client.close()))),

  /** @param {Parameters<typeof closedLoop>[1] & { database?: string }} load with a database, each cycle is a job */
  closedLoop: async ({ database, ...load }) =>
    closedLoop(clients, load, database === undefined ? undefined : (job ??= await openJob(build, database))),

  /** @param {Parameters<typeof openLoop>[1]} load */
  openLoop(load) {
    stop = new AbortController();
    return openLoop(firstClient(), load, stop.signal);
  },

  stopOpenLoop: async () => stop.abort(),

  /**
   * Acquires the domains `held/<n % 100>/<n>`, which the client then renews. A prefix thus selects an even sample.
   * @param {{ from: number, to: number, ttlMs: number }} leases
   */
  async hold({ from, to, ttlMs }) {
    const client = firstClient();
    let next = from;
    const fill = async () => {
      for (let n = next++; n < to; n = next++) held.push(await client.acquire(`held/${n % 100}/${n}`, { ttlMs }));
    };
    await Promise.all(Array.from({ length: FILL_IN_FLIGHT }, fill));
  },

  /** @param {Parameters<typeof settleGroup>[1]} target */
  settleGroup: (target) => settleGroup(clients, target),

  /** @param {Target & import('./fleet.js').Member} member */
  async join({ endpoints: [endpoints], tls, bearerToken, ...member }) {
    void runMember(connect({ endpoints, ...(tls && { tls }), ...(bearerToken && { bearerToken }) }), member);
  },

  tally: async () => tally,

  /** @param {{ name: string }} lease */
  keep: ({ name }) => keep(firstClient(), name),

  /** @param {Parameters<typeof pulse>[1]} cycle */
  pulse: async (cycle) => pulse(firstClient(), cycle),

  /** @param {{ name: string }} prefix */
  list: async ({ name }) => ({ count: (await Array.fromAsync(firstClient().list(name))).length }),

  /** @param {{ revision: string, events: number }} changes the first of them, and their number */
  async replay({ revision, events }) {
    let count = 0;
    for await (const { changes } of firstClient().observe('', { from: BigInt(revision) }))
      if ((count += changes.length) >= events) break;
    return { count };
  },

  countLost: async () => held.filter(({ state }) => state === 'lost').length,
};

/** @typedef {typeof COMMANDS} Commands */

const input = createInterface(process.stdin);
input.on('line', async (line) => {
  const { id, command, argument } = /** @type {{ id: number, command: keyof Commands, argument: never }} */ (
    JSON.parse(line)
  );
  try {
    // oxlint-disable-next-line typescript/no-unsafe-never -- the parent's types match each command with its argument
    console.log(JSON.stringify({ id, result: await COMMANDS[command](argument) }));
  } catch (error) {
    console.log(JSON.stringify({ id, error: String(error) }));
  }
});
input.on('close', () => process.exit());
