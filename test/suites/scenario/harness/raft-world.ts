/** The cluster that a Raft scenario runs on. */
import type { Configuration, Member, Message } from '../../../../src/core/raft/types.js';
import * as view from '../../../../src/core/raft/view.js';
import { encodeConfiguration } from '../../../../src/wire/record/cluster.js';
import { Clients } from './clients.js';
import type { Snapshot, Image } from './disk.js';
import { deepFreeze } from './freeze.js';
import { Invariants } from './invariants.js';
import { Network, type Packet } from './network.js';
import { SimNode } from './node.js';
import { contentText, member, memberText, messageText } from './text.js';

/** The options of the Raft core. A scenario changes them with `set` before the members start. */
export interface Settings {
  readonly heartbeatTicks: number;
  readonly electionMinTicks: number;
  readonly electionMaxTicks: number;
  readonly maxAppendBytes: number;
  readonly maxInflightAppends: number;
  readonly maxInflightBytes: number;
  readonly maxUncommittedBytes: number;
  readonly maxUnappliedEntries: number;
  readonly seed: number;
}

/** The defaults. A scenario that tests a limit lowers it with `set`. */
export const SETTINGS: Settings = {
  heartbeatTicks: 2,
  electionMinTicks: 10,
  electionMaxTicks: 50,
  maxAppendBytes: 1000,
  maxInflightAppends: 16,
  maxInflightBytes: 10_000,
  maxUncommittedBytes: 10_000,
  maxUnappliedEntries: 1000,
  seed: 1,
};

/** A command that triggers this many events counts as a livelock. */
const MAX_EVENTS = 5000;

/** Transports a message: either unchanged, or through the wire codec. */
export type Carry = (message: Message) => Message;

/** Members, network and clients. Events run in a fixed order, so a scenario always prints the same trace. */
export class RaftWorld {
  readonly nodes = new Map<string, SimNode>();
  readonly network = new Network();
  readonly invariants = new Invariants();
  readonly clients: Clients;
  /** The trace lines of the current command. */
  trace: string[] = [];
  /** The number of packets sent before the current command, for the `sent` claim. */
  sentBefore = 0;
  settings = SETTINGS;
  /** The disks that `disk0` prepared before the members start. */
  readonly images = new Map<string, Image>();
  readonly #carry: Carry;
  /** The initial disk of a new member. */
  #genesis = this.emptyImage({ voters: [], outgoing: [], learners: [], addresses: [] }, 0);
  /** Pending reports to the senders of snapshots. They run before any other event. */
  readonly snapshotReports: (() => void)[] = [];

  constructor(carry: Carry) {
    this.#carry = carry;
    this.clients = new Clients(this.invariants, (line) => {
      this.print(line);
    });
  }

  print(line: string): void {
    this.trace.push(line);
  }

  /** Returns the node `name`. Throws if there is none. */
  node(name: string): SimNode {
    const node = this.nodes.get(name);
    if (node === undefined) throw new Error(`unknown member ${name}`);
    return node;
  }

  /** Returns the running leader with the highest term. */
  leader(): SimNode | undefined {
    const leaders = [...this.nodes.values()].filter(
      (node) => node.running !== undefined && view.isLeader(node.up().raft),
    );
    return leaders.sort((a, b) => b.view().term - a.view().term)[0];
  }

  /** Starts every member of `configuration` in `term`, or from its prepared disk if it has one. */
  startAll(configuration: Configuration, term: number): void {
    const all = [...configuration.voters, ...configuration.outgoing, ...configuration.learners];
    const names = [...new Set(all.map((m) => m.node as string))].sort();
    this.#genesis = this.emptyImage(configuration, term);
    for (const [at, name] of names.entries()) {
      this.#create(all.find((m) => m.node === name) ?? member(name), at);
    }
    for (const node of this.nodes.values()) node.start();
  }

  /** Starts a member that is not listed yet. It knows only the cluster's initial configuration. */
  join(self: Member): void {
    this.#create(self, this.nodes.size).start();
  }

  #create(self: Member, at: number): SimNode {
    const set = this.images.get(self.node);
    const node = new SimNode(
      {
        ...this.settings,
        self,
        seed: this.settings.seed * 1000 + at * 100,
        immediateCommit: true,
        encodeConfiguration,
      },
      set === undefined ? this.#genesis : { ...set, snapshot: this.#genesis.snapshot },
      this.#genesis,
      {
        invariants: this.invariants,
        print: (line) => {
          this.print(line);
        },
        send: (message, snapshot) => {
          this.send(message, snapshot);
        },
        clientEffect: (from, effect) => {
          this.clients.handleEffect(from, effect);
        },
        applied: (from, entry) => {
          if (entry.kind === 'command') this.print(`${from.name} applies ${contentText(entry)}`);
          this.clients.applied(from, entry);
        },
      },
    );
    this.nodes.set(self.node, node);
    return node;
  }

  /** Returns a disk image with `configuration` and an empty log. */
  emptyImage(configuration: Configuration, term: number): Image {
    const meta = { index: 0, term: 0, configuration, configurationIndex: 0 };
    return {
      hard: { term, vote: undefined },
      compactionPoint: { index: 0, term: 0 },
      entries: [],
      snapshot: { meta, state: [] },
    };
  }

  /** Sends a message of a member, or one that the scenario has forged. */
  send(message: Message, snapshot: Snapshot | undefined): void {
    const packet = this.network.register(deepFreeze(this.#carry(message)), snapshot);
    const fate = this.network.fate(packet);
    if (fate === 'flying') this.network.inFlight.push(packet);
    else this.print(`${messageText(packet.message)} ${fate === 'held' ? `held m${packet.id}` : 'cut off'}`);
    if (fate === 'held') this.network.held.push(packet);
    if (fate === 'cut') this.snapshotEnded(packet, false);
  }

  /** Reports the outcome of a snapshot transfer to its sender. */
  snapshotEnded({ message, snapshot }: Packet, ok: boolean): void {
    if (snapshot === undefined) return;
    const sender = this.nodes.get(message.from.node);
    const report = { type: 'snapshotSent', to: message.to, index: snapshot.meta.index, ok } as const;
    this.snapshotReports.push(() => sender?.input(report));
  }

  /** Handles a dropped packet. */
  lost(packet: Packet): void {
    this.snapshotEnded(packet, false);
  }

  /** Delivers a packet to its recipient, even across a partition. */
  deliver(packet: Packet): void {
    const target = this.nodes.get(packet.message.to.node);
    if (target?.running === undefined) {
      this.print(`${messageText(packet.message)} lost`);
      this.snapshotEnded(packet, false);
      return;
    }
    if (target.paused) {
      target.inbox.push(() => {
        this.deliver(packet);
      });
      return;
    }
    this.print(messageText(packet.message));
    target.receive(packet.message, packet.snapshot);
    this.snapshotEnded(packet, true);
  }

  /** Runs every event that the scenario does not hold back: first reports, then disk syncs, then messages. */
  settle(): void {
    for (let events = 0; events < MAX_EVENTS; events++) {
      const report = this.snapshotReports.shift();
      const syncing = [...this.nodes.values()].find((n) => !n.disk.stalled && !n.paused && n.disk.pending.length > 0);
      const packet = report === undefined && syncing === undefined ? this.network.inFlight.shift() : undefined;
      if (report !== undefined) report();
      else if (syncing !== undefined) syncing.sync();
      else if (packet !== undefined) this.deliver(packet);
      else return;
      this.check();
    }
    throw new Error(`livelock: the cluster is still busy after ${MAX_EVENTS} events`);
  }

  /** Checks the invariants after an event. */
  check(): void {
    const nodes = [...this.nodes.values()];
    const running = nodes.filter((node) => node.running !== undefined);
    this.invariants.observe(
      running.map((node) => node.view()),
      nodes.map((node) => node.diskView()),
    );
  }

  /** Ends the process of `node`. Its pending operations end as `unknown`. */
  crash(node: SimNode, lose: boolean): void {
    this.clients.stopped(node);
    node.crash(lose);
  }

  /** Returns the members that are running and not paused, in the order of their creation. */
  runningNodes(): SimNode[] {
    return [...this.nodes.values()].filter((node) => node.running !== undefined && !node.paused);
  }

  /** Ticks `node` once, without delivering messages. */
  tick(node: SimNode): void {
    node.ticksSinceLeader++;
    node.input({ type: 'tick' });
    this.check();
  }

  /** Returns the member for which `name` first sent a vote in `term`, or `none`. */
  voteIn(name: string, term: number): string {
    const spoken = this.network.sent.find(
      ({ message }) =>
        memberText(message.from) === name &&
        message.term === term &&
        (message.type === 'vote' || (message.type === 'voteReply' && message.granted)),
    );
    if (spoken === undefined) return 'none';
    return memberText(spoken.message.type === 'vote' ? spoken.message.from : spoken.message.to);
  }
}
