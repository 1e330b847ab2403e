/** Test fixtures: a simulated network whose processes only record their events. */
import type { BootId, DirectoryId, Incarnation, NodeId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import { createRandom } from '../../../src/base/random.js';
import type { Revision } from '../../../src/base/revision.js';
import type { Heartbeat, Member, Message } from '../../../src/raft/types.js';
import type { PeerPort, SnapshotReader } from '../../../src/replica/ports.js';
import type { Event, Genesis } from '../../../src/replica/types.js';
import { Coverage } from '../coverage.js';
import type { Endpoint, SimRuntime } from '../ports.js';
import { Scheduler } from '../scheduler.js';
import { SimNetwork } from './network.js';
import type { NetworkParameters } from './parameters.js';

/** A network without faults that uses the production codecs. */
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
  codecs: true,
};

const hex = (n: number): string => n.toString(16).padStart(32, '0');

/** Returns the member called `name`. `directory` distinguishes members with the same name. */
export const member = (name: string, directory = 1): Member => ({
  node: name as NodeId,
  directory: hex(directory) as DirectoryId,
});

/** Returns a Genesis with these members. */
export function genesisOf(names: readonly string[]): Genesis {
  return {
    incarnation: 'a'.repeat(32) as Incarnation,
    cluster: 'test',
    history: { base: 1_796_000_000_000_000 as Revision, start: 0 },
    startTerm: 0,
    freezeMs: 0,
    limits: { ...STATE_LIMITS, finishedRequests: 10 },
    members: names.map((name) => member(name)),
    stateDigest: '',
  };
}

type Of<T extends Event['type']> = Extract<Event, { readonly type: T }>;

/** A process that records every event that it receives. */
export class TestProcess implements Endpoint {
  readonly member: Member;
  readonly boot: BootId;
  readonly genesis: Genesis;
  readonly events: Event[] = [];
  readonly peers: PeerPort;
  readonly #world: TestWorld;
  onEvent: (event: Event) => void = () => undefined;
  snapshot: () => SnapshotReader = () => {
    throw new Error('the test has not given this process a snapshot');
  };

  constructor(world: TestWorld, self: Member, boot: number, genesis: Genesis) {
    this.#world = world;
    this.member = self;
    this.boot = hex(boot) as BootId;
    this.genesis = genesis;
    this.peers = world.network.attach(this);
    const others = genesis.members.filter(({ node }) => node !== self.node);
    this.peers.perform({ type: 'peers', peers: others.map(({ node }) => ({ node, peerAddress: `${node}:1` })) });
  }

  dispatch(event: Event): void {
    this.events.push(event);
    this.#world.eventLog.push(`${this.#world.scheduler.now.toFixed(6)} ${this.member.node} ${event.type}`);
    this.onEvent(event);
  }

  openSnapshot(): SnapshotReader {
    return this.snapshot();
  }

  all<T extends Event['type']>(type: T): Of<T>[] {
    return this.events.filter((event): event is Of<T> => event.type === type);
  }

  count(type: Event['type']): number {
    return this.all(type).length;
  }

  get messages(): Message[] {
    return this.all('message').map(({ message }) => message);
  }

  heartbeat(to: Member, round: number): Heartbeat {
    return { type: 'heartbeat', from: this.member, to, term: 1, commit: 0, round };
  }

  beat(to: TestProcess, round: number): void {
    this.peers.perform({ type: 'send', message: this.heartbeat(to.member, round) });
  }

  /** Returns the types of the events from index `from` on, without Raft messages. */
  typesSince(from: number): string[] {
    return this.events
      .slice(from)
      .map(({ type }) => type)
      .filter((type) => type !== 'message');
  }
}

/** A scheduler, a network and processes. */
export class TestWorld {
  readonly scheduler = new Scheduler();
  readonly coverage = new Coverage();
  readonly lines: string[] = [];
  /** The time, node and type of every event. */
  readonly eventLog: string[] = [];
  readonly runtime: SimRuntime;
  readonly network: SimNetwork;
  readonly genesis: Genesis;
  #boots = 100;

  constructor(names: readonly string[], parameters: Partial<NetworkParameters> = {}, seed = 1) {
    this.genesis = genesisOf(names);
    this.runtime = {
      scheduler: this.scheduler,
      random: createRandom(seed),
      coverage: this.coverage,
      trace: (line) => this.lines.push(line),
    };
    this.network = new SimNetwork(this.runtime, { ...QUIET, ...parameters });
  }

  /** Starts a process of a member. */
  start(name: string, directory = 1, genesis = this.genesis): TestProcess {
    return new TestProcess(this, member(name, directory), ++this.#boots, genesis);
  }

  /** Runs for `ms` of true time, and lets promises settle between tasks. */
  async run(ms: number): Promise<void> {
    const end = this.scheduler.now + ms;
    while (this.scheduler.runNext(end)) await new Promise(setImmediate);
    await new Promise(setImmediate);
  }

  /** Starts a process for each member, and waits until all their streams are open. */
  async cluster(...names: string[]): Promise<TestProcess[]> {
    const processes = names.map((name) => this.start(name));
    await this.run(500);
    return processes;
  }
}
