import { nextInt, type Random } from '../../../../src/base/random.js';
import { termAt } from '../../../../src/core/raft/log.js';
import type { SimMember } from '../member.js';
import type { Step } from '../observation.js';
import type { CrashOptions } from '../ports.js';
import { between, chance, pick, skewedInt } from '../random.js';
import type { World } from '../world.js';
import { LateVote } from './late-vote.js';

/** The number of disk writes from the first start on an empty disk to the member's first log write. */
const FIRST_START_OPERATIONS = 20;
/** The number of disk writes for a log truncation or snapshot install, including those queued before it. */
const SWITCH_OPERATIONS = 6;
/** The same, plus the writes that follow until the cleanup is complete. */
const AFTER_OPERATIONS = 30;
/** The maximum delay before a machine restarts after a triggered power loss. */
const BACK_MS = 300;
/** The longest isolation of a leader that is left behind, in maximum election timeouts. */
const BEHIND_ELECTIONS = 4;

/** Kills a member's process and restarts it after `ms`. */
export type Kill = (member: SimMember, how: CrashOptions, ms: number) => void;

/**
 * Injects faults that are timed by disk activity, such as a power loss at one particular write. It also provokes log
 * truncations and snapshot installs, which are otherwise rare.
 */
export class DiskTriggers {
  readonly #world: World;
  readonly #kill: Kill;

  constructor(world: World, kill: Kill) {
    this.#world = world;
    this.#kill = kill;
  }

  /** Crashes the member at one of its next disk writes, chosen uniformly from as many as a first start makes. */
  atRandomWrite(member: SimMember, random: Random): void {
    this.#powerAt(member, nextInt(random, 1, FIRST_START_OPERATIONS), 850, random);
  }

  /** Crashes the next member that truncates its log, stages a snapshot chunk or installs a snapshot. */
  atTruncationOrInstall(random: Random): void {
    const kind = pick(random, ['cut', 'cut', 'install', 'install', 'stage'] as const);
    this.#world.effectTriggers.set(kind, (effect, { process }) => {
      if (!isSwitch(effect, kind)) return false;
      this.#count(`${kind} met by lost power`);
      this.#powerNear(process.member.node, random);
      return true;
    });
  }

  /**
   * Isolates the leader until the others have compacted their logs past its term. It then returns with entries that no
   * other member has, and receives a snapshot that may end before those entries. It loses power during the switch,
   * unless the fault continues as a {@link LateVote}.
   */
  leaveBehind(random: Random): void {
    const { members, network, scheduler, effectTriggers, parameters } = this.#world;
    const old = this.#world.leader();
    const context = old?.replica?.context;
    if (old === undefined || context === undefined || members.length < 3) return;
    this.#count('leader left behind');
    const { term } = context.raft.hard;
    const others = members.filter((each) => each !== old).map(({ node }) => node);
    for (const node of others) network.partition(old.node, node);
    // Until the next election, the old leader may still receive forwarded calls. They add to its unreplicated entries.
    const deafen = (): void => {
      for (const node of others) network.partition(node, old.node);
    };
    if (chance(random, 400)) deafen();
    const late = chance(random, 500) ? new LateVote(this.#world, old, term) : undefined;
    let away = true;
    const back = (): void => {
      // Healing has already undone this fault.
      if (!away || this.#world.healed) return;
      away = false;
      // Drop the connections. Messages that were sent earlier would still match the old leader's log.
      network.refuse(old.node, true);
      network.refuse(old.node, false);
      for (const node of others) {
        network.healLink(old.node, node);
        network.healLink(node, old.node);
      }
    };
    scheduler.after(BEHIND_ELECTIONS * parameters.replica.electionMaxMs, back);
    effectTriggers.set('left behind', (effect, { process, context: { raft } }) => {
      if (!away) return true;
      if (process.member.node === old.node || raft.hard.term <= term) return false;
      deafen();
      const compactedPastTerm =
        effect.type === 'saveSnapshot' && termAt(raft.log, effect.snapshot.keepFrom - 1) === raft.hard.term;
      if (!compactedPastTerm || late?.isAsked === false) return false;
      this.#count('leader back behind a snapshot');
      // Wait until the snapshot is on disk.
      scheduler.after(parameters.disk.syncMs[1], back);
      if (late !== undefined) return true;
      effectTriggers.set('back', (next, step) => {
        if (step.process.member.node !== old.node) return false;
        if (!isSwitch(next, 'cut') && !isSwitch(next, 'install')) return false;
        this.#powerNear(old.node, random);
        return true;
      });
      return true;
    });
  }

  /**
   * Waits until a leader writes a configuration entry. The leader then loses power, or its messages stop reaching some
   * or all members. Any subset of the members may end up with the entry.
   */
  atMembershipChange(ms: number, random: Random): void {
    const { members, network, scheduler, effectTriggers, parameters } = this.#world;
    const how = pick(random, ['power', 'unheard', 'heard by some'] as const);
    effectTriggers.set('change', (effect, { process, context }) => {
      if (effect.type !== 'persist' || context.raft.role.type !== 'leader') return false;
      if (!effect.write.entries.some(({ kind }) => kind === 'configuration')) return false;
      const leader = members.find(({ node }) => node === process.member.node);
      if (leader === undefined) return true;
      this.#count('leader struck at a change of the members');
      if (how === 'power') {
        scheduler.after(between(random, 0, 3), () => {
          this.#kill(leader, { lose: 'unsynced', inFlight: pick(random, ['lost', 'kept']) }, ms);
        });
        return true;
      }
      // Partition now, before the entry is sent.
      const deaf = members.filter((each) => each !== leader && (how === 'unheard' || chance(random, 500)));
      for (const { node } of deaf) network.partition(leader.node, node);
      scheduler.after(Math.max(ms, 2 * parameters.replica.electionMaxMs), () => {
        for (const { node } of deaf) network.healLink(leader.node, node);
      });
      return true;
    });
  }

  #powerNear(node: SimMember['node'], random: Random): void {
    const member = this.#world.members.find((each) => each.node === node);
    const near = chance(random, 600);
    const count = near ? skewedInt(random, 1, SWITCH_OPERATIONS) : skewedInt(random, 1, AFTER_OPERATIONS);
    if (member !== undefined) this.#powerAt(member, count, 650, random);
  }

  /** Crashes the member at its `count`th disk write from now: by power loss in `perMille` cases, else by a kill. */
  #powerAt(member: SimMember, count: number, perMille: number, random: Random): void {
    const how: CrashOptions = {
      lose: chance(random, perMille) ? 'unsynced' : 'none',
      inFlight: pick(random, ['lost', 'torn', 'kept', 'kept']),
    };
    const ms = between(random, 1, BACK_MS);
    member.disk.atOperation(count, () => {
      this.#count('power lost at an operation');
      this.#kill(member, how, ms);
    });
  }

  #count(name: string): void {
    this.#world.coverage.count(name);
  }
}

function isSwitch(effect: Step['effects'][number], kind: 'cut' | 'install' | 'stage'): boolean {
  if (effect.type !== 'persist') return kind === 'stage' && effect.type === 'stage';
  const { truncateFrom, install } = effect.write;
  return kind === 'cut' ? truncateFrom !== undefined : kind === 'install' && install !== undefined;
}
