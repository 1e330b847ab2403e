import type { AcquireCall } from '../../../../../../src/base/api.js';
import type { Domain } from '../../../../../../src/base/ids.js';
import { nextInt } from '../../../../../../src/base/random.js';
import type { Lease } from '../../../../../../src/core/lease/types.js';
import { CERTIFIED } from '../../../clients/channel.js';
import { LifelineHolder } from '../../../clients/lifeline-holder.js';
import type { LifelineOptions } from '../../../clients/lifeline.js';
import { requestId } from '../../../clients/runtime.js';
import { chance } from '../../../random.js';
import { SimProxy } from '../../../rpc/proxy.js';
import type { Stage } from '../stage.js';

/** So long that no episode sees an ordinary renewal or expiry. */
const TTL_MS = 300_000;
/** A dead holder's leases end at most this long after their grace. */
const LATE_MS = 1_000;

/** The clients of one route, and the checks of what becomes of their leases. */
export class Route {
  readonly name: string;
  readonly graceMs: number;
  readonly clients: LifelineHolder[] = [];
  readonly #stage: Stage;
  /** The domains that {@link holder} has acquired. */
  readonly #held: Domain[] = [];
  #domains = 0;

  constructor(stage: Stage, name: string) {
    this.#stage = stage;
    this.name = name;
    this.graceMs = chance(stage.random, 600) ? 1_000 : nextInt(stage.random, 1_000, 1_500);
  }

  /** Starts a client. By default it has a proxy of its own. Half of all clients are authenticated. */
  start(options: Partial<LifelineOptions> = {}, certified = chance(this.#stage.random, 500)): LifelineHolder {
    const { world, random } = this.#stage;
    const all = {
      id: requestId(random),
      route: this.name,
      firstNode: this.#stage.other().node,
      proxy: new SimProxy(),
      checker: world.lifelines,
      ...options,
    };
    const name = `${certified ? CERTIFIED : ''}${this.name}-${this.clients.length + 1}`;
    const client = world.clients.join(name, (ports) => new LifelineHolder(ports, all));
    this.clients.push(client);
    return client;
  }

  /** Starts a client, and waits for the first message of its lifeline. */
  async witness(...options: Parameters<Route['start']>): Promise<LifelineHolder> {
    const client = this.start(...options);
    await this.#stage.until(() => client.lifeline.confirmed);
    return client;
  }

  /** Like {@link witness}, but the client also acquires a lease with the grace. */
  async holder(...options: Parameters<Route['start']>): Promise<LifelineHolder> {
    const client = await this.witness(...options);
    this.#held.push((await this.#stage.orWaitForever(client.hold(this.request(client)))).domain);
    return client;
  }

  /** Builds an Acquire with the grace. By default it is for a new domain. */
  request({ lifeline }: LifelineHolder, fields: Partial<AcquireCall> = {}): AcquireCall {
    const domain = `${this.name}/${++this.#domains}` as Domain;
    return this.#stage.request({
      domain,
      ttlMs: TTL_MS,
      crashGraceMs: this.graceMs,
      lifelineId: lifeline.id,
      ...fields,
    });
  }

  /** KEEP: each {@link holder} still has its lease when a grace from now would have ended it. */
  async expectKept(): Promise<void> {
    await this.#stage.wait(this.graceMs + LATE_MS / 2);
    const leases = await this.#leases();
    for (const domain of this.#held) {
      if (!leases.some((lease) => lease.domain === domain))
        this.#stage.world.report({ code: 'KEEP', text: `${domain} has ended, although its holder may be alive` });
    }
  }

  /** TAKEOVER: the leases of a lifeline that breaks now end in time, unless the leader changes. */
  async expectEnded({ lifeline }: LifelineHolder): Promise<void> {
    const { world } = this.#stage;
    const term = (): number | undefined => world.leader()?.replica?.context.leadership?.term;
    const before = term();
    await this.#stage.wait(this.graceMs + LATE_MS);
    const left = (await this.#leases()).find(({ lifelineId }) => lifelineId === lifeline.id);
    if (term() !== before) return;
    world.coverage.count('lifeline takeover checked');
    if (left !== undefined)
      world.report({
        code: 'TAKEOVER',
        text: `${left.domain} outlives its grace of ${this.graceMs} ms by ${LATE_MS} ms`,
      });
  }

  /** Ends the faults of the clients and their proxies. The live clients then release and exit. */
  close(): void {
    for (const client of this.clients) {
      client.proxy.state = 'up';
      client.resume('stopped');
      this.#stage.begin(client.close());
    }
  }

  async #leases(): Promise<Lease[]> {
    return [...((await this.#stage.leader()).replica?.context.lease.leases.values() ?? [])];
  }
}
