/** The in-process cluster for tests of the replica. */
import type { Call } from '../../src/base/api.js';
import type { BootId, DirectoryId, Incarnation, NodeId } from '../../src/base/ids.js';
import { STATE_LIMITS, TICK_MS } from '../../src/base/limits.js';
import { createRandom, nextInt, nextUint32, type Random } from '../../src/base/random.js';
import type { Revision } from '../../src/base/revision.js';
import type { Member } from '../../src/core/raft/types.js';
import type { SleepingReplica } from '../../src/core/replica/replica.js';
import type { CallResult, Event, Genesis, SnapshotChunk } from '../../src/core/replica/types.js';
import { openMemoryStore } from '../../src/testing/memory-store.js';
import { type ClusterCall, ClusterNode, type ClusterSettings } from './cluster-node.js';
import { MemoryPeers } from './memory-peers.js';
import type { Transfer } from './memory-transfers.js';
import { MemoryWatches } from './memory-watches.js';
import { VirtualTime } from './virtual-time.js';

/** The wall clock at virtual time 0. */
export const START_UNIX_MS = Date.UTC(2026, 11, 1, 12);

const CHUNK_RECORDS = 3;
/** Virtual milliseconds between two chunks of a snapshot. */
const CHUNK_EVERY_MS = 0.1;
/** A transfer that neither side has ended fails after this time. */
const GIVE_UP_MS = 5_000;

/**
 * A whole cluster in one process and in virtual time. It runs the production replica and executor over an in-memory
 * network and in-memory disks. One seed determines the whole run.
 */
export class MemoryCluster {
  /** The principal of all following calls. */
  principal = { name: 'addr:test', authenticated: false };
  readonly nodes = new Map<NodeId, ClusterNode>();
  readonly genesis: Genesis;
  /** The directed links that drop all messages, as `from>to`. */
  readonly blockedLinks = new Set<string>();
  /** The additional delay of directed links, in milliseconds. */
  readonly delayedLinks = new Map<string, number>();
  /** The shortest and longest delay of a message, in milliseconds. */
  latency: readonly [number, number] = [0.1, 0.4];
  /** How many of 1 000 Raft messages are lost, on average. */
  loss = 0;
  /** The shortest and longest time that a disk takes to sync, in milliseconds. */
  diskMs: readonly [number, number] = [0.3, 1];
  readonly watches = new MemoryWatches((name, event) => {
    this.dispatchTo(this.node(name), event);
  });
  readonly #settings: ClusterSettings;
  readonly #random: Random;
  readonly #clock = new VirtualTime();
  #nextCall = 1;
  readonly #calls = new Map<number, ClusterCall>();
  readonly #boots = new Map<ClusterNode, BootId>();
  readonly #peers: MemoryPeers = new MemoryPeers({
    node: (name) => this.node(name),
    notify: (node, event) => {
      this.dispatchTo(node, event);
    },
    dialled: (node, event) => {
      this.#deliver(node, node, event);
    },
    sendMessage: (from, message) => {
      if (nextInt(this.#random, 0, 999) < this.loss) return;
      const to = this.nodes.get(message.to.node);
      if (to?.member.directory === message.to.directory) this.#deliver(from, to, { type: 'message', message });
    },
    send: (from, to, event) => {
      if (to.running !== undefined) this.#deliver(from, to, event);
      return to.running !== undefined;
    },
    chunkRecords: () => CHUNK_RECORDS,
    sendChunks: (transfer, chunks) => {
      this.#sendChunks(transfer, chunks);
    },
  });

  constructor(settings: ClusterSettings = {}) {
    this.#settings = settings;
    this.#random = createRandom(settings.seed ?? 1);
    const members: Member[] = Array.from({ length: settings.nodes ?? 3 }, (_, at) => ({
      node: `n${at + 1}` as NodeId,
      directory: hex(this.#random) as DirectoryId,
    }));
    this.genesis = {
      incarnation: hex(this.#random) as Incarnation,
      cluster: 'test',
      numbering: { base: (START_UNIX_MS * 1_000) as Revision, start: 0 },
      startTerm: 0,
      freezeMs: settings.freezeMs ?? 0,
      limits: { ...STATE_LIMITS, ...settings.limits },
      members,
      stateDigest: '',
    };
    for (const member of members) this.#create(member);
  }

  /** Starts a node with a new data directory that holds only the Genesis record. Any old directory is discarded. */
  join(name: string): void {
    if (this.nodes.get(name as NodeId)?.running !== undefined) this.kill(name);
    this.#create({ node: name as NodeId, directory: hex(this.#random) as DirectoryId });
  }

  #create(member: Member): void {
    this.nodes.set(member.node, new ClusterNode(member, this.genesis));
    this.start(member.node);
  }

  /** Virtual milliseconds since the start. */
  get now(): number {
    return this.#clock.now;
  }

  node(name: string): ClusterNode {
    const node = this.nodes.get(name as NodeId);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  replica(name: string): SleepingReplica {
    return this.node(name).up();
  }

  /** Starts a node from the contents of its disk. `options` take precedence over those of the cluster. */
  start(name: string, options: ClusterSettings['options'] = {}): void {
    const node = this.node(name);
    if (node.running !== undefined) throw new Error(`${name} is already running`);
    const store = openMemoryStore(node.disk, {
      sync: this.#settings.sync ?? true,
      schedule: (complete) => {
        this.after(this.#between(this.diskMs) + node.slowDiskMs, () => {
          if (node.running?.store === store) complete();
        });
      },
    });
    const own = { ...this.#settings.options, ...options, seed: nextUint32(this.#random) };
    node.start(own, {
      store,
      meter: this.#settings.meter?.(name),
      now: () => this.now,
      startUnixMs: START_UNIX_MS,
      requestTurn: () => {
        this.after(0, () => {
          if (!node.paused) node.runTurn();
        });
      },
      perform: (effect) => {
        this.#peers.perform(node, effect);
      },
      respond: (id, result) => {
        const call = this.#calls.get(id);
        if (call === undefined) return;
        call.result = result;
        call.answeredAt = this.now;
      },
      watch: (effect) => {
        this.watches.perform(name, effect);
      },
      stopped: () => {
        this.stop(name);
      },
      failed: (cause, error) => {
        node.failed = { cause, error };
      },
    });
    this.#boots.set(node, hex(this.#random) as BootId);
    for (const other of this.nodes.values()) {
      if (other.running === undefined || other === node) continue;
      this.#sendHello(node, other);
      this.#sendHello(other, node);
    }
    this.#tick(node);
  }

  /** Kills a node as a power loss would: unsynced writes are lost. */
  kill(name: string): void {
    const node = this.node(name);
    node.running?.store.crash();
    this.stop(name);
  }

  /** Ends a node's process. Writes that the kernel has accepted are kept. */
  stop(name: string): void {
    const node = this.node(name);
    node.halt();
    this.watches.nodeGone(name);
    this.#peers.processEnded(node, this.nodes.values());
  }

  /** Pauses a node. It gets no ticks, and incoming events wait in its inbox. */
  pause(name: string): void {
    this.node(name).paused = true;
  }

  resume(name: string): void {
    const node = this.node(name);
    node.paused = false;
    node.dispatch(node.inbox.splice(0));
    node.runTurn();
  }

  /** Blocks both directions between `left` and each node in `right`. */
  partition(left: string, ...right: string[]): void {
    for (const other of right) {
      this.blockedLinks.add(`${left}>${other}`);
      this.blockedLinks.add(`${other}>${left}`);
    }
  }

  heal(): void {
    this.blockedLinks.clear();
  }

  /** Sends a client call to a node. */
  call(name: string, call: Call, timeoutMs = 10_000): ClusterCall {
    const node = this.node(name);
    const pending: ClusterCall = {
      id: this.#nextCall++,
      node: node.member.node,
      sentAt: this.now,
      result: undefined,
      answeredAt: undefined,
    };
    this.#calls.set(pending.id, pending);
    this.dispatchTo(node, {
      type: 'call',
      id: pending.id,
      principal: this.principal,
      timeoutMs,
      call,
    });
    return pending;
  }

  /** Cancels a call, as when its client disconnects. */
  cancel(call: ClusterCall): void {
    this.#calls.delete(call.id);
    this.dispatchTo(this.node(call.node), { type: 'cancel', id: call.id });
  }

  /** Runs virtual time forward by `ms`. */
  async run(ms: number): Promise<void> {
    await this.#runUntil(this.now + ms, () => false);
  }

  /** Runs until `condition` holds; throws when it does not within `limitMs` of virtual time. */
  async until(what: string, condition: () => boolean, limitMs = 20_000): Promise<void> {
    await this.#runUntil(this.now + limitMs, condition);
    if (!condition()) throw new Error(`timed out after ${limitMs} ms of virtual time waiting for: ${what}`);
  }

  /** Runs until the call has a result, and returns it. */
  async answered(call: ClusterCall, limitMs = 20_000): Promise<CallResult> {
    await this.until(`a response to call ${call.id}`, () => call.result !== undefined, limitMs);
    if (call.result === undefined) throw new Error('no result');
    return call.result;
  }

  /** Returns the ready, unpaused leader with the highest term, if there is one. */
  leader(): NodeId | undefined {
    let best: { node: NodeId; term: number } | undefined;
    for (const [name, { running, paused }] of this.nodes) {
      const leadership = running?.replica.context.leadership;
      if (paused || leadership?.ready === undefined) continue;
      if (best === undefined || leadership.term > best.term) best = { node: name, term: leadership.term };
    }
    return best?.node;
  }

  /** Runs until a leader has applied its Advance, and returns it. */
  async untilLeader(): Promise<NodeId> {
    await this.until('a leader', () => {
      const leader = this.leader();
      return leader !== undefined && hasAdvanced(this.replica(leader).context);
    });
    const leader = this.leader();
    if (leader === undefined) throw new Error('no leader');
    return leader;
  }

  /** Runs `task` after `ms` of virtual time. */
  after(ms: number, task: () => void): void {
    this.#clock.after(ms, task);
  }

  dispatchTo(node: ClusterNode, event: Event): void {
    if (node.running === undefined) return;
    if (node.paused) node.inbox.push(event);
    else node.running.executor.dispatch(event);
  }

  #sendHello(from: ClusterNode, to: ClusterNode): void {
    const boot = this.#boots.get(from);
    const format = from.up().context.options.maxClusterVersion;
    if (boot !== undefined) this.#deliver(from, to, { type: 'hello', ...from.member, boot, format });
  }

  #deliver(from: ClusterNode, to: ClusterNode, event: Event): void {
    const delayMs = this.delayedLinks.get(`${from.member.node}>${to.member.node}`) ?? 0;
    this.#transmit(from, to, this.#between(this.latency) + delayMs, () => {
      this.dispatchTo(to, event);
    });
  }

  #sendChunks(transfer: Transfer, chunks: readonly SnapshotChunk[]): void {
    const { from, to } = transfer;
    const { transfers } = this.#peers;
    const delayMs = this.#between(this.latency);
    for (const chunk of chunks) {
      this.#transmit(from, to, delayMs + chunk.sequence * CHUNK_EVERY_MS, () => {
        if (transfers.open.has(transfer)) this.dispatchTo(to, { type: 'chunk', from: from.member, chunk });
      });
    }
    this.after(GIVE_UP_MS, () => {
      transfers.end(transfer, false);
    });
  }

  /** Calls `arrive` after `ms`, unless the link is blocked or the recipient has restarted by then. */
  #transmit(from: ClusterNode, to: ClusterNode, ms: number, arrive: () => void): void {
    const { running } = to;
    this.after(ms, () => {
      if (to.running === running && !this.blockedLinks.has(`${from.name}>${to.name}`)) arrive();
    });
  }

  #runUntil(end: number, condition: () => boolean): Promise<void> {
    while (!condition()) {
      for (const { failed, member } of this.nodes.values()) {
        if (failed?.cause === 'assertion')
          throw new Error(`${member.node}: ${failed.error.message}`, { cause: failed.error });
      }
      if (!this.#clock.runNext(end)) break;
    }
    return Promise.resolve();
  }

  #tick(node: ClusterNode): void {
    const { running } = node;
    this.after(this.#settings.options?.tickMs ?? TICK_MS, () => {
      if (node.running !== running) return;
      if (!node.paused) node.dispatch([{ type: 'tick' }]);
      this.#tick(node);
    });
  }

  #between([low, high]: readonly [number, number]): number {
    return low + (nextUint32(this.#random) / 2 ** 32) * (high - low);
  }
}

function hasAdvanced({ leadership, lease }: SleepingReplica['context']): boolean {
  return leadership?.revisions.grantsBlocked === false && lease.revision >= leadership.revisions.advancedTo;
}

function hex(random: Random): string {
  return Array.from({ length: 4 }, () => nextUint32(random).toString(16).padStart(8, '0')).join('');
}
