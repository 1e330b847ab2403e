/** One member of a Raft scenario. */
import { createRaft, entriesBetween, flush, step } from '../../../../src/core/raft/raft.js';
import type { Effect, Entry, Input, Member, Message, RaftOptions } from '../../../../src/core/raft/types.js';
import * as view from '../../../../src/core/raft/view.js';
import { type AppliedState, type Snapshot, Disk, type Image } from './disk.js';
import type { DiskView, Invariants, NodeView } from './invariants.js';
import { viewOf } from './node-view.js';
import { contentText, logText, member, memberText, positionText } from './text.js';

/** The state of the Raft core. */
export type Raft = ReturnType<typeof createRaft>;

/** The services that a node needs from its world. */
export interface NodeRuntime {
  readonly invariants: Invariants;
  print(line: string): void;
  send(message: Message, snapshot: Snapshot | undefined): void;
  /** Receives the effects that concern clients. */
  clientEffect(node: SimNode, effect: Effect): void;
  applied(node: SimNode, entry: Entry): void;
}

/** The volatile state of a process, which a crash loses. */
interface Running {
  readonly raft: Raft;
  state: AppliedState;
  appliedIndex: number;
  committed: number;
  /** Snapshots that were received, by position, for a later install. */
  readonly staged: Map<string, Snapshot>;
  described: string;
}

/** Runs the real Raft core with a simulated disk and network, and a toy state machine that lists applied commands. */
export class SimNode {
  readonly name: string;
  member: Member;
  disk: Disk;
  running: Running | undefined;
  run = 0;
  paused = false;
  applyHeld = false;
  /** Ticks since the last message from a leader in this run. `elect` uses it to wait just until stickiness expires. */
  ticksSinceLeader = Infinity;
  readonly inbox: (() => void)[] = [];
  readonly #world: NodeRuntime;
  readonly #options: RaftOptions;
  readonly #empty: Image;
  readonly #inputs: Input[] = [];

  constructor(options: RaftOptions, image: Image, empty: Image, world: NodeRuntime) {
    this.name = memberText(options.self);
    this.member = options.self;
    this.disk = new Disk(image);
    this.#options = options;
    this.#empty = empty;
    this.#world = world;
  }

  /** Starts the process from its disk. */
  start(): void {
    const { hard, compactionPoint, entries, snapshot } = this.disk.image;
    const self = this.member;
    this.run++;
    const raft = createRaft(
      { ...this.#options, self, seed: this.#options.seed + this.run },
      { hard, snapshot: snapshot.meta, compactionPoint, entries },
    );
    const { index } = snapshot.meta;
    this.running = {
      raft,
      state: snapshot.state,
      appliedIndex: index,
      committed: index,
      staged: new Map(),
      described: '',
    };
    this.paused = false;
    this.applyHeld = false;
    this.ticksSinceLeader = Infinity;
    this.#world.invariants.restored(self, this.run, index);
    this.#describe();
  }

  /** Ends the process. With `lose`, unsynced writes are lost too. */
  crash(lose: boolean): void {
    this.running = undefined;
    this.disk.crash(lose);
    this.inbox.length = 0;
    this.#inputs.length = 0;
  }

  /** Gives the node a new, empty data directory that holds the cluster's initial configuration. */
  wipe(): void {
    const generation = (Number.parseInt(this.member.directory, 16) % 256) + 1;
    this.member = member(this.member.node, generation);
    this.disk = new Disk(this.#empty);
  }

  /** Gives one input to the core and performs its effects. Repeats for any inputs that follow from them. */
  input(first: Input): void {
    this.#inputs.push(first);
    for (let input = this.#inputs.shift(); input !== undefined; input = this.#inputs.shift()) {
      const running = this.running;
      if (running === undefined) return;
      for (const effect of step(running.raft, input)) this.#perform(running, effect);
      for (const effect of flush(running.raft)) this.#perform(running, effect);
      this.#describe();
      this.applyCommitted();
    }
  }

  /** Receives a message, and stages the snapshot of an installSnapshot. */
  receive(message: Message, snapshot: Snapshot | undefined): void {
    if (message.type === 'append' || message.type === 'heartbeat' || message.type === 'installSnapshot')
      this.ticksSinceLeader = 0;
    if (snapshot !== undefined) this.running?.staged.set(positionText(snapshot.meta), snapshot);
    this.input({ type: 'message', message });
  }

  /** Makes the oldest pending write durable and reports it to the core. */
  sync(): void {
    const failing = this.disk.failing;
    if (failing) {
      this.#world.print(`${this.name} ends: its disk refused a write`);
      this.crash(true);
      return;
    }
    const done = this.disk.sync();
    if (done === undefined) return;
    if (this.disk.stalled)
      this.#world.print(`${this.name} synced ${done.type === 'log' ? String(done.write.seq) : 'its cut'}`);
    if (done.type === 'log') this.input({ type: 'written', seq: done.write.seq });
    else this.input({ type: 'snapshotTaken', meta: done.snapshot.meta });
  }

  /** Queues a snapshot of the applied state for the disk. */
  saveSnapshot(): void {
    const { raft, state, appliedIndex } = this.up();
    const { configuration, index } = view.configurationAt(raft, appliedIndex);
    const meta = {
      index: appliedIndex,
      term: view.termOf(raft, appliedIndex) ?? 0,
      configuration,
      configurationIndex: index,
    };
    this.disk.pending.push({ type: 'saveSnapshot', snapshot: { meta, state } });
  }

  /** Returns the running process. Throws if the node is stopped. */
  up(): Running {
    if (this.running === undefined) throw new Error(`${this.name} is not running`);
    return this.running;
  }

  /** Applies the committed entries, unless `applyhold` has paused the state machine. */
  applyCommitted(): void {
    const running = this.running;
    if (running === undefined || this.applyHeld || running.committed <= running.appliedIndex) return;
    for (const entry of entriesBetween(running.raft, running.appliedIndex, running.committed)) {
      this.#world.invariants.applied(this.member, this.run, entry);
      running.appliedIndex = entry.index;
      if (entry.kind === 'command') running.state = [...running.state, contentText(entry)];
      this.#world.applied(this, entry);
    }
    this.input({ type: 'applied', index: running.appliedIndex });
  }

  #perform(running: Running, effect: Effect): void {
    const print = (line: string): void => {
      this.#world.print(line);
    };
    switch (effect.type) {
      case 'send':
        this.#world.invariants.sent(effect.message, this.diskView(), this.view());
        this.#world.send(effect.message, undefined);
        return;
      case 'persist': {
        const { write } = effect;
        const staged = write.install === undefined ? undefined : running.staged.get(positionText(write.install));
        this.disk.pending.push({ type: 'log', write, staged });
        const vote = write.hard.vote === undefined ? '' : ` vote ${memberText(write.hard.vote)}`;
        const install = write.install === undefined ? '' : ` install ${positionText(write.install)}`;
        const truncation = write.truncateFrom === undefined ? '' : ` cut from ${write.truncateFrom}`;
        const entries = write.entries.length === 0 ? '' : ` ${logText(write.entries)}`;
        print(`${this.name} writes ${write.seq}: t${write.hard.term}${vote}${install}${truncation}${entries}`);
        return;
      }
      case 'committed':
        running.committed = Math.max(running.committed, effect.index);
        print(`${this.name} commits ${effect.index}`);
        return;
      case 'sendSnapshot': {
        const { snapshot } = this.disk.image;
        const { to, request } = effect;
        const { term } = running.raft.hard;
        this.#world.send(
          { type: 'installSnapshot', from: this.member, to, term, meta: snapshot.meta, request },
          snapshot,
        );
        return;
      }
      case 'restored': {
        const snapshot = running.staged.get(positionText(effect.meta));
        if (snapshot === undefined) throw new Error(`${this.name} restores a snapshot that was not staged`);
        running.state = snapshot.state;
        running.appliedIndex = effect.meta.index;
        running.committed = Math.max(running.committed, effect.meta.index);
        this.#world.invariants.restored(this.member, this.run, effect.meta.index);
        print(`${this.name} restores ${positionText(effect.meta)}`);
        return;
      }
      case 'proposed':
      case 'pendingRound':
      case 'rejected':
      case 'confirmed':
      case 'roleChanged':
        this.#world.clientEffect(this, effect);
        return;
      case 'snapshotRejected':
      case 'transferAborted':
      case 'notMember':
      case 'logShrank':
        print(`${this.name} reports ${effect.type}`);
        return;
    }
  }

  /** Prints role, term and leader if any of them has changed. */
  #describe(): void {
    const running = this.running;
    if (running === undefined) return;
    const { raft } = running;
    const leader = view.leaderOf(raft);
    const role = view.roleName(raft);
    const follows = role === 'follower' && leader !== undefined ? ` of ${memberText(leader)}` : '';
    const described = `${role}${follows} t${raft.hard.term}`;
    if (described !== running.described) this.#world.print(`${this.name} is ${described}`);
    running.described = described;
  }

  /** Returns the running member for the invariants. */
  view(): NodeView {
    const { raft, appliedIndex: applied } = this.up();
    return viewOf(raft, { member: this.member, run: this.run, applied });
  }

  /** Returns the durable state for the invariants. */
  diskView(): DiskView {
    const { hard, compactionPoint, entries, snapshot } = this.disk.image;
    return {
      member: this.member,
      hard,
      last: this.disk.last,
      snapshotIndex: snapshot.meta.index,
      termAt: (index) =>
        index === compactionPoint.index ? compactionPoint.term : entries[index - compactionPoint.index - 1]?.term,
    };
  }
}
