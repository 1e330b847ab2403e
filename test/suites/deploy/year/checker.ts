/** Compares what the nodes do with what the operator was promised. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { throwIfRejected } from '../../../../src/client/errors.js';
import { until } from '../../../support/until.js';
import type { Application } from './application.js';
import type { Machine, Network } from './network.js';
import type { Operator } from './operator.js';
import { call, type Credentials, isRejection, type Response } from './probe.js';

/** Longer than a year of this test, so that a witness needs no renewal. */
const WITNESS_TTL_MS = 3_600_000;
/** Exceeds the delay of a bootstrap plus an election. */
const BOOTSTRAP_MS = 7000;
const POLLING = { everyMs: 1000, limitMs: 60_000 };

/** Everything that an event can touch. */
export interface Site {
  readonly network: Network;
  readonly operator: Operator;
  readonly application: Application;
  /** The hosts of the nodes that should be members. */
  readonly members: Map<string, Machine>;
}

export class Checker {
  readonly #site: Site;
  /** Leases that stay held. Each event adds some, so that no older copy of the data knows the latest. */
  #witnesses: { readonly domain: string; readonly token: string }[] = [];
  #domains = 0;
  /** The hosts of a replaced cluster that cannot know it yet. */
  #unaware: readonly Machine[] = [];
  #highestToken = 0n;
  /** The credentials that a task has dropped. */
  readonly dropped: ({ readonly token: string } | { readonly ca: string })[] = [];

  constructor(site: Site) {
    this.#site = site;
    setInterval(() => {
      for (const machine of site.network.machines)
        if (machine.runsNode && !this.#unaware.includes(machine)) throwIfRejected(this.#compete(machine));
    }, 4000);
  }

  /** Ends the witnesses' work before a task that drops all leases, as their TTL exceeds the grant freeze. */
  dropLeases(): void {
    this.#witnesses = [];
  }

  /** Checks everything that must hold between two events. */
  async whole(): Promise<void> {
    const { operator, members, application } = this.#site;
    await until(
      'health to report no problem, and no warning but that of a repair',
      async () => {
        const { code, stdout } = await operator.try('fencepost health');
        return code === 0 && !/^warning: (?!\w+: repaired at)/m.test(stdout);
      },
      POLLING,
    );
    const listed = JSON.parse(await operator.run('fencepost member list --json')) as {
      node: string;
      peerAddress: string;
      voter: boolean;
    }[];
    assert.deepEqual(
      listed.map(({ node, peerAddress, voter }) => [node, peerAddress, voter]).sort(),
      [...members].map(([node, { address }]) => [node, `${address}:7201`, true]).sort(),
    );
    const oldest = this.#witnesses.slice(0, 1);
    for (const machine of members.values()) {
      const { address } = machine;
      await this.serves(machine);
      for (const lease of oldest) {
        const response = await this.#untilResponse(
          address,
          'Verify',
          () => ({ lease }),
          ({ code }) => code === undefined,
        );
        assert.ok(response.current, `${address} has lost ${lease.domain}: ${JSON.stringify(response)}`);
      }
      for (const old of this.dropped)
        await this.#untilResponse(address, 'Get', () => ({ domain: 'billing/run' }), isRejection, old);
    }
    await application.untilWorking();
  }

  /** Checks that a member grants a lease, which becomes a witness. */
  async serves({ address }: Machine): Promise<void> {
    let domain = '';
    // A call that timed out may have taken its domain.
    const body = (): object => ({
      domain: (domain = `billing/witness/${++this.#domains}`),
      holder: 'witness',
      ttlMs: WITNESS_TTL_MS,
    });
    const { granted } = await this.#untilResponse(address, 'Acquire', body, (response) => 'granted' in response);
    const token = granted?.token ?? '';
    assert.ok(BigInt(token) > this.#highestToken, `tokens fell from ${this.#highestToken} to ${token}`);
    this.#highestToken = BigInt(token);
    this.#witnesses.push({ domain, token });
  }

  /** Checks that `health` fails while a member is missing. */
  async unhealthy(): Promise<void> {
    const { code } = await this.#site.operator.try('fencepost health');
    assert.ok(code === 1 || code === 3, `health exited with ${code}, although a member does not serve`);
  }

  /** Checks that the nodes on these hosts serve nobody, even after the time for a bootstrap and an election. */
  async idle(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) {
      const settled = async (): Promise<boolean> =>
        !machine.runsNode || (await this.#compete(machine))?.code !== 'ECONNREFUSED';
      await until(`the node at ${machine.address} to listen or to stop`, settled, POLLING);
    }
    if (machines.some(({ runsNode }) => runsNode)) await sleep(BOOTSTRAP_MS);
    for (const machine of machines.filter(({ runsNode }) => runsNode)) {
      const response = await this.#compete(machine);
      assert.ok(response?.code, `${machine.address} is not a member, but serves: ${JSON.stringify(response)}`);
    }
  }

  /** Boots old hosts, and checks that their nodes retire. The rival asks them from their first moment to their last. */
  async retireAtBoot(machines: readonly Machine[]): Promise<void> {
    const booted = Promise.all(machines.map((machine) => machine.boot()));
    const competeUntilRetired = (machine: Machine): Promise<boolean> =>
      until(
        `the old node at ${machine.address} to retire`,
        async () => {
          await this.#compete(machine);
          return machine.hasRetired;
        },
        { everyMs: 50 },
      );
    await Promise.all([booted, ...machines.map(competeUntilRetired)]);
  }

  /**
   * Boots a majority of a replaced cluster while it can reach no new node, and waits until it grants. Nothing can prevent
   * that. Checks that its nodes retire once `reconnect` has brought a new node back.
   */
  async retireAfterRevival(machines: readonly Machine[], reconnect: () => Promise<void>): Promise<void> {
    this.#unaware = machines;
    await Promise.all(machines.map((machine) => machine.boot()));
    const body = (): object => ({ domain: `billing/revived/${++this.#domains}`, holder: 'rival' });
    for (const { address } of machines)
      await this.#untilResponse(address, 'Acquire', body, (response) => 'granted' in response);
    await reconnect();
    await until('the revived nodes to retire', () => machines.every(({ hasRetired }) => hasRetired), POLLING);
    this.#unaware = [];
  }

  /**
   * Boots a member that has missed the revocation of `token`. Checks that it serves no call with that token, from its first
   * moment until it rejects one, and that `health` reports its outdated access file.
   */
  async rejectsAtBoot(node: string, token: string): Promise<void> {
    const { members, application, operator } = this.#site;
    const returning = members.get(node) ?? assert.fail(`${node} is not a member`);
    // A node that knows no leader yet can still serve a local read.
    const body = { domain: 'billing/run', freshness: 'FRESHNESS_LOCAL' };
    for (const { address } of [...members.values()].filter((machine) => machine !== returning))
      await this.#untilResponse(address, 'Get', () => body, isRejection, { token });

    const rejects = async (): Promise<boolean> => {
      const response = await call(returning.address, { ...application.credentials, token }, 'Get', body);
      assert.ok(response.code !== undefined, `${node} has accepted a leaked token: ${JSON.stringify(response)}`);
      return isRejection(response);
    };
    await Promise.all([returning.boot(), until(`${node} to reject the leaked token`, rejects, { everyMs: 50 })]);

    const isReported = async (): Promise<boolean> => {
      const { code, stdout } = await operator.try('fencepost health');
      return code === 1 && stdout.split('\n').some((line) => line.includes(node) && line.includes('access'));
    };
    await until(`health to report the access file of ${node}`, isReported, POLLING);
  }

  /** Returns the alarms about nodes of another incarnation. */
  async rivalAlarms(): Promise<{ readonly member: string; readonly rival: string }[]> {
    const { stdout } = await this.#site.operator.try('fencepost health');
    const alarms = [...stdout.matchAll(/(\w+): node (\w+) of the other incarnation/g)];
    return alarms.map(([, member = '', rival = '']) => ({ member, rival }));
  }

  /** Checks that the members accept the application's credentials on new connections throughout `task`. */
  async admittedDuring(task: () => Promise<void>): Promise<void> {
    const { members, application } = this.#site;
    const admitted = async ({ address }: Machine): Promise<void> => {
      const { credentials } = application;
      const response = await call(address, credentials, 'Get', { domain: 'billing/run' });
      assert.ok(
        !isRejection(response) || credentials !== application.credentials,
        `${address} locks the application out: ${JSON.stringify(response)}`,
      );
    };
    const timer = setInterval(() => {
      for (const machine of members.values()) throwIfRejected(admitted(machine));
    }, 1000);
    await task();
    clearInterval(timer);
  }

  /** Asks a node for a domain that is held. An old host may accept only old credentials. */
  async #compete({ address }: Machine): Promise<Response | undefined> {
    const witness = this.#witnesses.at(-1);
    if (witness === undefined) return undefined;
    const { domain, token } = witness;
    let response: Response | undefined;
    for (const credentials of this.#site.application.history) {
      response = await call(address, credentials, 'Acquire', { domain, holder: 'rival' });
      if (!isRejection(response)) break;
    }
    if (response?.granted !== undefined && this.#witnesses.includes(witness))
      assert.fail(`two holders: ${address} granted ${domain} with ${response.granted.token}, while ${token} holds it`);
    return response;
  }

  /** A healthy member may still meet an election or a grant freeze. */
  #untilResponse(
    address: string,
    method: string,
    body: () => object,
    expected: (response: Response) => boolean,
    dropped?: Partial<Credentials>,
  ): Promise<Response> {
    let last: Response | undefined;
    return until(
      `the healthy ${address} to ${dropped === undefined ? `serve ${method}` : `reject a dropped ${Object.keys(dropped).join()}`}`,
      async () => {
        last = await call(address, { ...this.#site.application.credentials, ...dropped }, method, body());
        return expected(last) && last;
      },
      { everyMs: 500, limitMs: 30_000, more: () => JSON.stringify(last) },
    );
  }
}
