/** The cluster of one seed, its transcript, and the processes that must end with it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LeaseView } from '../../../../src/base/api.js';
import type { Domain, NodeId } from '../../../../src/base/ids.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import type { Language, NodeFault } from './plan.js';

/** The package of the nodes, and the command of each conformance adapter. */
export interface Programs {
  readonly server: string;
  readonly adapters: Readonly<Record<Language, readonly string[]>>;
}

/** Several clusters share a busy machine, which must not cause elections. */
const PATIENT = { tickMs: 20, heartbeatMs: 500, electionMinMs: 2_500, electionMaxMs: 4_000 };
const FREEZE_MS = 6_000;

export class World implements AsyncDisposable {
  readonly cluster: ProcessCluster;
  readonly programs: Programs;
  readonly transcript: string[] = [];
  readonly #owned: AsyncDisposable[] = [];
  readonly #startedAt = performance.now();

  private constructor(cluster: ProcessCluster, programs: Programs) {
    this.cluster = this.own(cluster);
    this.programs = programs;
  }

  static async start(programs: Programs): Promise<World> {
    const environment: Record<string, Record<string, string>> = {};
    const world = new World(
      await ProcessCluster.create({ package: programs.server, config: PATIENT, environment }),
      programs,
    );
    for (const node of world.cluster.nodes) {
      // A patched package would otherwise get no API port.
      environment[node.name] = { FENCEPOST_API_ADDRESS: node.apiAddress };
      world.cluster.start(node);
    }
    return world;
  }

  own<T extends AsyncDisposable>(resource: T): T {
    this.#owned.unshift(resource);
    return resource;
  }

  note(text: string): void {
    const seconds = (performance.now() - this.#startedAt) / 1_000;
    this.transcript.push(`${seconds.toFixed(1).padStart(6)} ${text}`);
  }

  async leaseOf(domain: Domain): Promise<LeaseView | undefined> {
    const call = { type: 'get', domain, freshness: 'linearizable' } as const;
    return (await this.cluster.callUntilSuccess(this.cluster.node(), call)).answer.lease;
  }

  async term(): Promise<number> {
    return (await this.cluster.callUntilSuccess(this.cluster.node(), { type: 'getStatus' })).answer.term;
  }

  async forceRelease({ domain, token }: LeaseView): Promise<void> {
    await this.cluster.callUntilSuccess(this.cluster.node(), {
      type: 'forceRelease',
      domain,
      token,
      note: 'it is dead',
    });
  }

  /** Returns when all nodes serve again. */
  async inject(fault: NodeFault): Promise<void> {
    const { cluster } = this;
    const leader = await cluster.untilLeader({ everyMs: 250 });
    const follower = cluster.other(leader);
    this.note(`cluster: ${fault}`);
    switch (fault) {
      case 'kill the leader':
        return this.#restart(leader, 'SIGKILL');
      case 'kill a follower':
        return this.#restart(follower, 'SIGKILL');
      case 'restart all':
        for (const node of cluster.nodes) await this.#restart(node, 'SIGTERM');
        return;
      case 'freeze the leader':
        cluster.signal(leader, 'SIGSTOP');
        await sleep(FREEZE_MS);
        cluster.signal(leader, 'SIGCONT');
        return this.untilAllServe();
      case 'transfer':
        await cluster.callUntilSuccess(leader, { type: 'transferLeadership', to: follower.name as NodeId });
        return this.untilAllServe();
    }
  }

  untilAllServe(): Promise<void> {
    return this.cluster.untilAllServe({ everyMs: 500 });
  }

  async #restart(node: ProcessNode, signal: NodeJS.Signals): Promise<void> {
    this.cluster.signal(node, signal);
    await node.exited;
    this.cluster.start(node);
    await this.untilAllServe();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const resource of this.#owned) await resource[Symbol.asyncDispose]();
  }
}

/** Waits for all steps even if one fails, so that none starts a process after the cleanup. */
export async function together<T>(steps: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(steps);
  return Promise.all(steps);
}
