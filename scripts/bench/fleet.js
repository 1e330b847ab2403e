/** Many clients of one cluster, each with its own connections and all endpoints, in as many processes as they need. */
import { setTimeout as sleep } from 'node:timers/promises';
import { onCore } from './cores.js';
import { Load } from './load/load.js';
import { until } from './processes.js';

/** @typedef {import('./load/fleet.js').Member} Member */

/** A client has several sockets, and a process has a limit of open files. */
const MEMBERS_PER_PROCESS = 1_000;
/** A real fleet starts over some time too. A new client makes a handshake with each node. */
const JOIN_INTERVAL_MS = { plain: 5, tls: 20 };
const FAST_JOINS_PER_SECOND = 400;

export class Fleet {
  #driver;
  #servers;
  #startsFast;
  /** @type {Load[]} */
  #loads = [];
  size = 0;

  /**
   * @param {import('./load/drivers.js').Driver} driver
   * @param {{ servers: readonly import('./load/load.js').Server[] }} cluster
   * @param {Pick<import('./options.js').Options, 'cores' | 'slowHosts'>} hosts
   */
  constructor(driver, { servers }, { cores, slowHosts }) {
    this.#driver = { ...driver, command: onCore(cores?.clients, driver.command) };
    this.#startsFast = slowHosts && servers[0]?.tls === undefined;
    this.#servers = servers;
  }

  get pids() {
    return this.#loads.map(({ child }) => child.pid);
  }

  /**
   * Starts a member, but does not wait for its grant or its watch.
   * @param {Member} member
   */
  async join(member) {
    const at = this.size++;
    const load = (this.#loads[Math.floor(at / MEMBERS_PER_PROCESS)] ??= new Load(this.#driver));
    await load.join(this.#servers, at, member);
  }

  /**
   * Starts members over some time.
   * @param {number} count
   * @param {(at: number) => Member} memberAt
   */
  async joinAll(count, memberAt) {
    const members = Array.from({ length: count }, (_, at) => memberAt(at));
    if (this.#startsFast) {
      // No member waits for the previous one, because a busy load process would then lower the rate.
      const intervalMs = 1_000 / FAST_JOINS_PER_SECOND;
      const joins = members.map((member, at) => sleep(at * intervalMs).then(() => this.join(member)));
      // After a failure, a late member must not start a process during the next turn.
      await Promise.allSettled(joins);
      await Promise.all(joins);
      return;
    }
    const intervalMs = JOIN_INTERVAL_MS[this.#servers[0]?.tls === undefined ? 'plain' : 'tls'];
    for (const member of members) await Promise.all([this.join(member), sleep(intervalMs)]);
  }

  /** The sums over all processes. */
  async tally() {
    const tallies = await Promise.all(this.#loads.map((load) => load.run('tally')));
    const sum = (/** @type {keyof (typeof tallies)[number]} */ count) =>
      tallies.reduce((total, tally) => total + tally[count], 0);
    return { started: sum('started'), lost: sum('lost'), failed: sum('failed'), seen: sum('seen') };
  }

  /** @param {number} count */
  async untilStarted(count) {
    await until(`${count} grants or watches`, async () => (await this.tally()).started >= count);
  }
}
