/** Test fixtures: a simulated network whose processes run only the transport, and record its events. */
import type { BootId, DirectoryId, Incarnation, NodeId } from '../../../../src/base/ids.js';
import { createRandom } from '../../../../src/base/random.js';
import type { Member, Message } from '../../../../src/core/raft/types.js';
import type { PeerPort } from '../../../../src/core/replica/ports.js';
import type { Event } from '../../../../src/core/replica/types.js';
import { Coverage } from '../coverage.js';
import { Machine } from '../machine.js';
import { openPeerPort } from '../peer-port.js';
import type { SimRuntime } from '../ports.js';
import { Scheduler } from '../scheduler.js';
import { SimNetwork } from './network.js';
import type { NetworkParameters } from './parameters.js';

/** A network without faults. */
export const QUIET: NetworkParameters = {
  latencyMs: [1, 2],
  spikeChance: 0,
  loss: 0,
  duplicate: 0,
  replay: 0,
  chunkTwice: 0,
  reorder: false,
  keepAliveMs: 4_000,
  chunkBytes: 10,
  room: 1_000,
};

const hex = (n: number): string => n.toString(16).padStart(32, '0');

/** A process that records every event that it receives. */
export class TestProcess {
  readonly member: Member;
  readonly boot: BootId;
  readonly events: Event[] = [];
  readonly peers: PeerPort;

  constructor(world: TestWorld, node: NodeId, boot: BootId, incarnation: Incarnation) {
    const { network, scheduler } = world;
    this.member = { node, directory: hex(1) as DirectoryId };
    this.boot = boot;
    const machine = new Machine(scheduler, 1, 0, 0);
    const state = { boot, paused: false, lastCallAt: 0, bootstrap: undefined, running: undefined, store: undefined };
    const transport = openPeerPort(network, { node, machine }, state, (event) => {
      this.events.push(event);
      world.eventLog.push(`${scheduler.now.toFixed(6)} ${node} ${event.type}`);
    });
    const hello = { cluster: 'test', incarnation, ...this.member, boot, format: 1, echoes: true };
    network.joined(hello);
    transport.activate(hello);
    const others = world.nodes.filter((other) => other !== node);
    transport.perform({ type: 'peers', peers: others.map((other) => ({ node: other, peerAddress: `${other}:1` })) });
    this.peers = transport;
  }

  get messages(): Message[] {
    return this.events.flatMap((event) => (event.type === 'message' ? [event.message] : []));
  }

  beat({ member: to }: TestProcess, round: number): void {
    this.peers.perform({
      type: 'send',
      message: { type: 'heartbeat', from: this.member, to, term: 1, commit: 0, round },
    });
  }
}

/** A scheduler, a network and processes. */
export class TestWorld {
  readonly scheduler = new Scheduler();
  readonly coverage = new Coverage();
  /** The time, node and type of every event. */
  readonly eventLog: string[] = [];
  readonly runtime: SimRuntime;
  readonly network: SimNetwork;
  readonly nodes: readonly NodeId[];
  #boots = 100;

  constructor(names: readonly string[], parameters: Partial<NetworkParameters> = {}, seed = 1) {
    this.nodes = names as readonly NodeId[];
    this.runtime = {
      scheduler: this.scheduler,
      random: createRandom(seed),
      coverage: this.coverage,
      trace: () => undefined,
    };
    this.network = new SimNetwork(this.runtime, { ...QUIET, ...parameters });
  }

  /** Starts a process of a member. */
  start(name: string, incarnation = 1): TestProcess {
    return new TestProcess(this, name as NodeId, hex(++this.#boots) as BootId, hex(incarnation) as Incarnation);
  }

  /** Runs for `ms` of true time, and lets promises settle between tasks. */
  async run(ms: number): Promise<void> {
    const end = this.scheduler.now + ms;
    do await new Promise(setImmediate);
    while (this.scheduler.runNext(end));
  }

  /** Starts a process for each member, and waits until all their streams are open. */
  async cluster(...names: string[]): Promise<TestProcess[]> {
    const processes = names.map((name) => this.start(name));
    await this.run(500);
    return processes;
  }
}
