import { createRandom, nextInt, type Random } from '../../../../src/base/random.js';
import type { SimMember } from '../member.js';
import { NetworkFaults } from '../network/faults.js';
import type { CrashOptions } from '../ports.js';
import { between, chance, pick } from '../random.js';
import type { World } from '../world.js';
import { Copies } from './copies.js';
import { DiskTriggers } from './disk-triggers.js';
import type { NetworkFaultKind } from './kinds.js';
import { LostDisks } from './lost-disks.js';
import type { PlannedFault } from './plan.js';
import { startScenario } from './scripted/scenarios.js';
import type { StageFaults } from './scripted/stage.js';
import { injectSequence } from './sequences.js';

/** An amount of free disk space that is below the limit in every run. */
const TOO_FEW_BYTES = 10;
/** A leader is busy with this many uncommitted entries. A fault waits `BUSY_LIMIT` election timeouts for one. */
const BUSY_ENTRIES = 2;
const BUSY_LIMIT = 3;
/** A process that does not stop when told to is killed after this many election timeouts. */
const STOP_LIMIT = 6;

/**
 * Injects the planned faults of one run. Each fault looks at the state of the cluster when it starts, and does nothing
 * if it finds no suitable target.
 */
export class FaultInjector {
  readonly #world: World;
  readonly #copies: Copies;
  readonly #diskTriggers: DiskTriggers;
  readonly #lostDisks: LostDisks;
  #partitioningUntil = 0;

  constructor(world: World) {
    this.#world = world;
    this.#copies = new Copies(world);
    this.#diskTriggers = new DiskTriggers(world, (member, how, ms) => {
      this.#kill(member, how, ms);
    });
    this.#lostDisks = new LostDisks(world, this.#copies, this.#diskTriggers);
  }

  /** Injects one fault now. */
  inject(fault: PlannedFault): void {
    const world = this.#world;
    const { kind, ms } = fault;
    const random = createRandom(fault.seed);
    const member = pick(random, world.members);
    world.trace.record(`fault ${fault.number}: ${kind} ${member.node} ${Math.round(ms)} ms`);
    // A scripted scenario may run without any client machine.
    if (kind.startsWith('client ') && world.clients.isEmpty) return;
    switch (kind) {
      case 'kill':
        this.#kill(member, { lose: 'none', inFlight: pick(random, ['lost', 'torn', 'kept']) }, ms);
        return;
      case 'power':
        this.#kill(member, { lose: 'unsynced', inFlight: pick(random, ['lost', 'torn', 'kept']) }, ms);
        return;
      case 'power at a write':
        // A short random delay varies which part of a write the power loss interrupts.
        world.scheduler.after(between(random, 0, 5), () => {
          this.#kill(member, { lose: 'unsynced', inFlight: pick(random, ['lost', 'torn', 'kept']) }, ms);
        });
        return;
      case 'power at an operation':
        this.#diskTriggers.atRandomWrite(member, random);
        return;
      case 'power at a switch':
        this.#diskTriggers.atTruncationOrInstall(random);
        return;
      case 'strike at a change':
        this.#diskTriggers.atMembershipChange(ms, random);
        return;
      case 'leave behind':
        this.#diskTriggers.leaveBehind(random);
        return;
      case 'kill all':
        this.#count('all members killed');
        for (const each of world.members)
          this.#kill(each, { lose: pick(random, ['unsynced', 'none']), inFlight: 'lost' }, between(random, 1, ms));
        return;
      case 'stop':
        this.#stop(member);
        return;
      case 'pause':
        this.#pause(member, ms, false);
        return;
      case 'suspend':
        this.#pause(member, ms, true);
        return;
      case 'wall jump':
        this.#count('wall clock jumped');
        member.machine.jumpWall(between(random, -1, 1) * (chance(random, 500) ? 5_000 : 3_600_000));
        return;
      case 'disk stall':
        if (!member.up) return;
        this.#count('disk stalled');
        member.disk.stall();
        world.scheduler.after(ms, () => {
          member.disk.resume();
        });
        return;
      case 'EIO':
      case 'ENOSPC':
        if (!member.up) return;
        this.#count(`disk ${kind}`);
        member.disk.fail(kind);
        return;
      case 'disk low':
        this.#lowDiskSpace(random, ms);
        return;
      case 'isolate busy leader':
        this.#isolateBusy(member, ms, random);
        return;
      case 'halves':
      case 'isolate':
      case 'isolate leader':
      case 'one way':
      case 'bridge':
      case 'ring':
      case 'random links':
      case 'swizzle':
      case 'clog':
      case 'star':
      case 'refuse':
        this.#disruptNetwork(kind, member, ms, random);
        return;
      case 'outage':
      case 'transfer cut short':
      case 'leaders in turn':
      case 'stall at an install':
      case 'transfer behind a stall':
      case 'followers stall':
      case 'leave to a newcomer':
      case 'stall within a removal':
      case 'term without the log':
      case 'transfer before the end':
      case 'stall before a switch':
      case 'second leader unheard':
      case 'short appends':
      case 'old expiry':
        injectSequence(world, kind, member, ms, random);
        return;
      case 'plot':
        startScenario(world, random, this.stageFaults(fault));
        return;
      case 'transfer':
        this.#count('hand-over asked for');
        world.clients.transferLeadership(pick(random, world.members).node);
        return;
      case 'wipe':
        this.#lostDisks.wipe(member);
        return;
      case 'wipe while new':
        this.#lostDisks.wipeNew(member);
        return;
      case 'roll back':
        this.#copies.rollBack(member, ms);
        return;
      case 'roll back all':
        this.#copies.rollBackAll(ms);
        return;
      case 'clone':
        this.#copies.clone(member, ms);
        return;
      case 'flip':
        this.#lostDisks.corrupt(member, ms);
        return;
      case 'rot':
        this.#lostDisks.rot(member);
        return;
      case 'false alarm':
        this.#lostDisks.raiseFalseAlarm(member);
        return;
      case 'retire':
        this.#lostDisks.retire(member, random);
        return;
      case 'form again':
        this.#lostDisks.bootstrapAgain(random);
        return;
      case 'restore':
        this.#lostDisks.restore(member, ms, random).catch((error: unknown) => {
          world.threw(error);
        });
        return;
      case 'client pause':
        world.clients.pause(random, ms);
        return;
      case 'client suspend':
        world.clients.suspend(random, ms);
        return;
      case 'client wall jump':
        world.clients.jumpWall(random);
        return;
      case 'client cut':
        world.clients.partition(random, ms);
    }
  }

  /** Returns the faults of a stage. Those that it injects default to the choices of `fault`. */
  stageFaults(fault: Omit<PlannedFault, 'kind'>): StageFaults {
    return {
      copies: this.#copies,
      lostDisks: this.#lostDisks,
      inject: (kind, choices) => {
        this.inject({ ...fault, ...choices, kind });
      },
    };
  }

  /** False while a fault is still scheduled to break more links, which healing would not prevent. */
  get mayHeal(): boolean {
    return this.#world.scheduler.now >= this.#partitioningUntil;
  }

  /** Undoes all faults, except for lost disks and `World.lostLeader`. */
  heal(): void {
    const { members, network, effectTriggers, stepTriggers } = this.#world;
    this.#world.healed = true;
    this.#copies.stopClones();
    stepTriggers.clear();
    network.heal();
    network.endRandomFaults();
    effectTriggers.clear();
    for (const member of members) {
      member.freeBytes = Infinity;
      member.disk.resume();
      member.disk.cancelAtOperation();
      member.machine.wake();
      member.resume();
      if (!member.up && !member.gone && member !== this.#world.lostLeader) member.start();
    }
  }

  #count(name: string): void {
    this.#world.coverage.count(name);
  }

  #kill(member: SimMember, how: CrashOptions, ms: number): void {
    if (!member.up) return;
    this.#count(how.lose === 'none' ? 'process killed' : 'power lost');
    member.kill(how);
    this.#world.startLater(member, ms);
  }

  #stop(member: SimMember): void {
    if (member.process === undefined) return;
    this.#count('stop asked for');
    const { run } = member.process;
    member.stop();
    this.#world.scheduler.after(STOP_LIMIT * this.#world.parameters.replica.electionMaxMs, () => {
      if (member.process?.run !== run) return;
      member.kill({ lose: 'none', inFlight: 'lost' });
      this.#world.startLater(member, 0);
    });
  }

  #pause(member: SimMember, ms: number, asleep: boolean): void {
    if (!member.up || member.paused) return;
    this.#count(asleep ? 'machine suspended' : 'process paused');
    if (this.#world.leader() === member) this.#count(asleep ? 'leader suspended' : 'leader paused');
    member.pause();
    if (asleep) member.machine.sleep();
    this.#world.scheduler.after(ms, () => {
      if (asleep) member.machine.wake();
      member.resume();
    });
  }

  #lowDiskSpace(random: Random, ms: number): void {
    const { members, scheduler } = this.#world;
    this.#count('disk low');
    const few = members.filter(() => chance(random, 600));
    for (const each of few) each.freeBytes = TOO_FEW_BYTES;
    scheduler.after(ms, () => {
      for (const each of few) each.freeBytes = Infinity;
    });
  }

  /** Waits for a leader with uncommitted entries, and isolates it for long enough to elect another. */
  #isolateBusy(member: SimMember, ms: number, random: Random): void {
    const { scheduler, parameters } = this.#world;
    const { electionMaxMs, tickMs } = parameters.replica;
    const until = scheduler.now + BUSY_LIMIT * electionMaxMs;
    const poll = (): void => {
      const raft = this.#world.leader()?.replica?.context.raft;
      if (
        raft !== undefined &&
        raft.log.compactionPoint.index + raft.log.entries.length >= raft.commit + BUSY_ENTRIES
      ) {
        this.#count('busy leader isolated');
        this.#disruptNetwork('isolate leader', member, Math.max(ms, 2 * electionMaxMs), random);
      } else if (scheduler.now < until) scheduler.after(tickMs / 20, poll);
    };
    poll();
  }

  #disruptNetwork(kind: NetworkFaultKind, member: SimMember, ms: number, random: Random): void {
    const { members, scheduler, network, parameters } = this.#world;
    if (members.length < 2) return;
    const links = members.flatMap(({ node: from }) => members.map(({ node: to }) => [from, to] as const));
    const intact = links.filter(([from, to]) => !network.wire.isPartitioned(from, to));
    const shapes = new NetworkFaults(
      { ...this.#world.runtimeFor('network faults'), random },
      network,
      members.map(({ node }) => node),
    );
    switch (kind) {
      case 'halves':
        shapes.splitInTwo();
        break;
      case 'isolate':
        shapes.isolate(member.node);
        break;
      case 'isolate leader': {
        const leader = this.#world.leader();
        if (leader === undefined) return;
        shapes.isolateLeader(leader.node);
        break;
      }
      case 'one way':
        shapes.anyOneWay();
        break;
      case 'bridge':
        shapes.bridge();
        break;
      case 'star':
        shapes.star(members[0]?.node ?? member.node);
        break;
      case 'ring':
        shapes.ring();
        break;
      case 'random links':
        shapes.randomGraph(nextInt(random, 100, 700));
        break;
      case 'swizzle':
        this.#partitioningUntil = Math.max(this.#partitioningUntil, scheduler.now + ms);
        shapes.swizzle(member.node, Math.min(ms, parameters.stretch * parameters.durationMs - scheduler.now));
        return;
      case 'clog':
        shapes.stall(ms);
        return;
      case 'refuse':
        network.refuse(member.node, true);
        scheduler.after(ms, () => {
          network.refuse(member.node, false);
        });
        return;
    }
    const broken = intact.filter(([from, to]) => network.wire.isPartitioned(from, to));
    scheduler.after(ms, () => {
      for (const [from, to] of broken) network.healLink(from, to);
    });
  }
}
