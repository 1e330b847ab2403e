/** The cluster that a lease scenario runs on. */
import { FINISHED_REQUESTS } from '../../../../src/base/limits.js';
import type { Message } from '../../../../src/core/raft/types.js';
import type { Event, Genesis } from '../../../../src/core/replica/types.js';
import type { ClusterNode } from '../../../support/cluster-node.js';
import { MemoryPeers } from '../../../support/memory-peers.js';
import { deepFreeze } from './freeze.js';
import { Invariants } from './invariants.js';
import { Network, type Packet } from './network.js';
import type { Carry } from './raft-world.js';
import { type Operation, ReplicaClients } from './replica-clients.js';
import { ReplicaNode } from './replica-node.js';
import { commandText, isOmittedFromTrace } from './replica-text.js';
import { ScriptedTransfers } from './replica-transfers.js';
import { messageText } from './text.js';

const MAX_EVENTS = 5000;
const TICK_MS = 10;

/**
 * Whole replicas and their clients. Time advances only when the scenario says so. Raft messages use the same network
 * as in the Raft scenarios. Forwarded calls arrive at once if the link is up. So do snapshot chunks, unless the
 * scenario holds them.
 */
export class ReplicaWorld {
  readonly nodes = new Map<string, ReplicaNode>();
  readonly network = new Network();
  /** The invariants of the current incarnation. */
  invariants = new Invariants();
  readonly clients: ReplicaClients;
  /** The number of incarnations that `form` has bootstrapped. */
  incarnations = 0;
  now = 0;
  trace: string[] = [];
  sentBefore = 0;
  readonly #peers: MemoryPeers = new MemoryPeers({
    node: (name) => this.node(name),
    notify: this.later.bind(this),
    dialled: this.later.bind(this),
    sendMessage: (from, message) => {
      this.#send(this.node(from.name), message);
    },
    send: (from, to, event) => {
      if (this.reaches(from, to)) this.later(to, event);
      return this.reaches(from, to);
    },
    chunkRecords: () => this.settings.chunkRecords,
    sendChunks: (transfer, chunks) => {
      this.transfers.send(transfer, chunks);
    },
  });
  readonly transfers: ScriptedTransfers = new ScriptedTransfers(this, this.#peers.transfers);
  /** A scenario changes these with `set` before the members start. `chunkRecords` is records per snapshot chunk. */
  readonly settings = {
    finishedRequests: FINISHED_REQUESTS,
    chunkRecords: 1000,
    logKeepBytes: 1_000_000,
    maxUncommittedBytes: 100_000,
    freezeMs: 0,
    seed: 1,
  };
  readonly #carry: Carry;
  /** Pending actions in order. Each belongs to one run of a member and is dropped if that run has ended. */
  readonly #due: { readonly node: ClusterNode; readonly run: number; readonly go: () => void }[] = [];

  constructor(carry: Carry) {
    this.#carry = carry;
    this.clients = new ReplicaClients(
      () => this.now,
      (line) => {
        this.print(line);
      },
    );
  }

  print(line: string): void {
    this.trace.push(line);
  }

  node(name: string): ReplicaNode {
    const node = this.nodes.get(name);
    if (node === undefined) throw new Error(`unknown member ${name}`);
    return node;
  }

  /** Starts the members of `genesis` on new disks. */
  startAll(genesis: Genesis): void {
    for (const [at, self] of genesis.members.entries()) {
      this.nodes.set(
        self.node,
        new ReplicaNode(self, genesis, { ...this.settings, seed: this.settings.seed * 1000 + at * 100 }),
      );
    }
    for (const node of this.nodes.values()) this.start(node);
  }

  /** Destroys the disks and resets the invariants. Only the tokens still constrain a later incarnation. */
  wipe(names: readonly string[]): void {
    for (const name of names) {
      this.crash(this.node(name), true);
      this.nodes.delete(name);
    }
    this.invariants = new Invariants();
    this.clients.oracle.startIncarnation();
  }

  start(node: ReplicaNode): void {
    node.startTraced(this.print.bind(this), {
      now: () => this.now,
      requestTurn: () => {
        this.#soon(node, () => {
          if (!node.paused) this.#turn(node);
        });
      },
      perform: (effect) => {
        if (effect.type === 'rejectChunks') this.transfers.rejected(effect.from.node, node.name, effect.reason);
        else this.#peers.perform(node, effect);
      },
      respond: (id, result) => {
        this.clients.handleResult(id, result);
      },
      failed: (cause, error) => {
        if (cause === 'assertion') throw error;
        this.print(`${node.name} ends: ${error.message}`);
        this.crash(node, true);
      },
    });
    this.invariants.restored(node.member, node.run, node.up().context.applied);
  }

  /** Returns the serving leader with the highest term. */
  leader(): ReplicaNode | undefined {
    const ready = [...this.nodes.values()].filter(
      (node) => node.running?.replica.context.leadership?.ready !== undefined,
    );
    return ready.sort((a, b) => b.view().term - a.view().term)[0];
  }

  /** Gives `events` to `node` in one batch. */
  step(node: ClusterNode, events: readonly Event[]): void {
    node.up();
    node.dispatch(events);
    this.#turn(node);
  }

  #turn(node: ClusterNode): void {
    const before = node.up().context.leadership?.term;
    node.runTurn();
    const { leadership, lease, applied, raft } = node.up().context;
    if (leadership?.term !== before) {
      this.print(
        leadership === undefined
          ? `${node.name} leads no longer`
          : `${node.name} leads t${raft.hard.term} at ${this.now} ms`,
      );
    }
    this.clients.oracle.applied(node.name, lease, applied, this.now);
    this.check();
  }

  check(): void {
    const nodes = [...this.nodes.values()];
    this.invariants.observe(
      nodes.filter((node) => node.running !== undefined).map((node) => node.view()),
      nodes.map((node) => node.diskView()),
    );
  }

  /** Runs every event that the scenario does not hold back. */
  settle(): void {
    for (let events = 0; events < MAX_EVENTS; events++) {
      const due = this.#due.shift();
      const writing = [...this.nodes.values()].find(
        (node) => node.complete !== undefined && !node.stalled && !node.paused,
      );
      const packet = due === undefined && writing === undefined ? this.network.inFlight.shift() : undefined;
      if (due !== undefined) {
        if (due.node.run === due.run && due.node.running !== undefined) due.go();
      } else if (writing !== undefined) this.sync(writing);
      else if (packet !== undefined) this.deliver(packet);
      else return;
    }
    throw new Error(`livelock: the cluster is still busy after ${MAX_EVENTS} events`);
  }

  /** Completes the write in flight at `node`. */
  sync(node: ReplicaNode): void {
    const { complete } = node;
    node.complete = undefined;
    complete?.();
  }

  /** Advances time and ticks every member that is running and not paused. */
  advance(ms: number): void {
    for (const end = this.now + ms; this.now < end;) {
      this.now += TICK_MS;
      for (const node of this.nodes.values())
        if (node.running !== undefined && !node.paused) this.step(node, [{ type: 'tick' }]);
      this.settle();
    }
  }

  deliver(packet: Packet): void {
    const node = this.node(packet.message.to.node);
    if (!isOmittedFromTrace(packet.message))
      this.print(`${messageText(packet.message, commandText)}${node.running === undefined ? ' lost' : ''}`);
    this.receive(node, { type: 'message', message: packet.message });
  }

  lost(): void {
    // No sender waits for the outcome of a packet, because snapshots use `transfers`.
  }

  /** Delivers an event to a member now. */
  receive(node: ClusterNode, event: Event): void {
    if (node.running === undefined) return;
    if (node.paused) node.inbox.push(event);
    else this.step(node, [event]);
  }

  /** Ends a process. Its peers notice that its streams have closed. */
  crash(node: ReplicaNode, lose: boolean): void {
    node.crash(lose);
    this.clients.lost(node);
    this.#peers.processEnded(node, this.nodes.values());
  }

  #soon(node: ClusterNode, go: () => void): void {
    this.#due.push({ node, run: node.run, go });
  }

  /** Queues an event for a member, after the events that are already due. */
  later(node: ClusterNode, event: Event): void {
    if (node.running === undefined) return;
    this.#soon(node, () => {
      this.receive(node, event);
    });
  }

  /** Delivers calls to their nodes, in one batch per node. */
  arrive(operations: readonly Operation[]): void {
    for (const node of new Set(operations.map((operation) => operation.node))) {
      const events = operations
        .filter((operation) => operation.node === node)
        .map((operation): Event => {
          operation.arrived = true;
          const principal = { name: 'addr:test', authenticated: false };
          return { type: 'call', id: operation.number, principal, timeoutMs: 60_000, call: operation.call };
        });
      this.step(node, events);
    }
  }

  /** Cancels the call of a client that has disconnected. */
  leave(operation: Operation): void {
    operation.outcome = 'left';
    this.step(operation.node, [{ type: 'cancel', id: operation.number }]);
  }

  #send(from: ReplicaNode, message: Message): void {
    this.invariants.sent(message, from.diskView(), from.view());
    const packet = this.network.register(deepFreeze(this.#carry(message)), undefined);
    const fate = this.network.fate(packet);
    if (fate === 'held') {
      this.network.held.push(packet);
      if (!isOmittedFromTrace(message)) this.print(`${messageText(message, commandText)} held m${packet.id}`);
    } else if (fate === 'flying') this.network.inFlight.push(packet);
  }

  reaches(from: ClusterNode, to: ClusterNode): boolean {
    return to.running !== undefined && !this.network.isBlocked(from.name, to.name);
  }
}
