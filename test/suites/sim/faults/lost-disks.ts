import type { Random } from '../../../../src/base/random.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { SimMember } from '../member.js';
import { isQuiet, canLoseDisk } from '../membership.js';
import { between, chance, pick } from '../random.js';
import type { World } from '../world.js';
import type { Copies } from './copies.js';
import type { DiskTriggers } from './disk-triggers.js';
import { Restore, saveBackup } from './restore.js';

/** Around a disk wipe, membership changes are suspended for this many maximum election timeouts. */
const REST_ELECTIONS = 3;
const SLOW_CLOCK_MS = 60_000;

/** Injects the loss or damage of some disks, and the loss of all. */
export class LostDisks {
  readonly #world: World;
  readonly #copies: Copies;
  readonly #diskTriggers: DiskTriggers;

  constructor(world: World, copies: Copies, diskTriggers: DiskTriggers) {
    this.#world = world;
    this.#copies = copies;
    this.#diskTriggers = diskTriggers;
  }

  /**
   * Wipes the member's disk. The machine restarts with an empty one and must not be mistaken for the old member. This
   * does not happen during or just before a membership change, when a leader could rely on the member without knowing
   * that its disk is lost.
   */
  wipe(member: SimMember): void {
    const { members, network, scheduler, clients, parameters } = this.#world;
    const { electionMaxMs, tickMs } = parameters.replica;
    const changes = parameters.clients.membersEveryMs > 0;
    const restMs = REST_ELECTIONS * electionMaxMs;
    const until = scheduler.now + restMs;
    const poll = (): void => {
      const idle = clients.freezeMembership(restMs);
      if (changes && !(idle && isQuiet(members, network))) {
        if (scheduler.now < until) scheduler.after(tickMs, poll);
        return;
      }
      if (!canLoseDisk(members, member)) return;
      this.#world.coverage.count('disk wiped');
      // The checkers keep the member's acknowledgements. They were durable, and this directory never returns.
      member.kill({ lose: 'unsynced', inFlight: 'lost' });
      member.disk.wipe();
      member.wiped = true;
      // Operators must drop `--form` when they replace a member. Two empty nodes with it could start their own cluster.
      if (changes) member.mayBootstrap = false;
      this.#world.startLater(member, 10);
    };
    poll();
  }

  /**
   * Wipes a disk that holds no member yet. The bootstrap then waits for the new directory, unless Genesis already lists
   * the old one. In that case the member is lost, so this fault too may affect only a minority.
   */
  wipeNew(member: SimMember): void {
    const { members } = this.#world;
    const lost = members.filter(({ wiped, corrupted }) => wiped || corrupted).length;
    if (!member.isNew || member.wiped || 2 * (lost + 1) >= members.length) return;
    this.#world.coverage.count('disk wiped while new');
    member.kill({ lose: 'unsynced', inFlight: 'lost' });
    member.disk.wipe();
    member.wiped = true;
    this.#world.startLater(member, 10);
  }

  /** Flips one byte on the member's disk, and restarts the member after `ms`. */
  corrupt(member: SimMember, ms: number): void {
    if (!canLoseDisk(this.#world.members, member)) return;
    member.kill({ lose: 'none', inFlight: 'lost' });
    if (member.disk.corruptByte()) {
      this.#world.coverage.count('byte flipped on a disk');
      member.corrupted = true;
    }
    this.#world.startLater(member, ms);
  }

  /** Flips one byte under the running member. */
  rot(member: SimMember): void {
    if (!canLoseDisk(this.#world.members, member) || !member.disk.corruptByte()) return;
    this.#world.coverage.count('byte flipped under a running node');
    member.corrupted = true;
  }

  raiseFalseAlarm(member: SimMember): void {
    if (!member.paused && canLoseDisk(this.#world.members, member))
      member.dispatch({ type: 'damaged', detail: 'a false alarm' });
  }

  /** Retires the directory of the running member, and restarts the member. */
  retire(member: SimMember, random: Random): void {
    if (!canLoseDisk(this.#world.members, member)) return;
    member.corrupted = true;
    const need = { cause: pick(random, ['rolled_back', 'diverged'] as const), detail: 'a finding' };
    const restart = (): void => {
      member.kill({ lose: 'none', inFlight: 'lost' });
      this.#world.startLater(member, 10);
    };
    member.disk.retire({ reason: need.detail, need }).then(restart, restart);
  }

  /** Wipes every disk. The initial members bootstrap again under the same name. The resource keeps its fence. */
  bootstrapAgain(random: Random): void {
    if (!this.#mayLoseAll()) return;
    this.#world.coverage.count('cluster formed again');
    this.loseAll(random, undefined);
  }

  /** Saves a backup from `member` now and another after `ms`. Then wipes every disk, and restores the second backup. */
  async restore(member: SimMember, ms: number, random: Random): Promise<void> {
    const world = this.#world;
    // Only a disk that holds bytes runs the production code of a restore.
    if (!world.parameters.codecs) return;
    const sleep = (): Promise<void> => new Promise((resolve) => world.scheduler.after(ms, resolve));
    const older = await saveBackup(member);
    await sleep();
    const backup = await saveBackup(world.leader() ?? member);
    // The cluster grants more leases, of which the backup knows nothing.
    await sleep();
    if (backup === undefined || world.healed || !this.#mayLoseAll()) return;
    world.coverage.count('backup restored');
    // The new machines have slow clocks, which a floor must make up for.
    if (chance(random, 200)) for (const { machine } of world.members) machine.jumpWall(-SLOW_CLOCK_MS);
    this.loseAll(random, new Restore(world, backup, chance(random, 300) ? older : undefined));
  }

  #mayLoseAll(): boolean {
    return !this.#world.rolledBack && !this.#world.members.some(({ gone }) => gone);
  }

  /** Wipes every disk, and starts the members with the operator's `restore` and `floor`. */
  loseAll(random: Random, restore: Restore | undefined, floor?: Revision): void {
    if (!this.#mayLoseAll()) return;
    const { members, parameters } = this.#world;
    this.#copies.discard();
    for (const member of members) member.kill({ lose: 'unsynced', inFlight: 'lost' });
    // A real restore outlasts the old members' last requests. A node that got one would wait for a restart.
    if (restore !== undefined) this.#world.network.resetAsks();
    this.#world.allowNewIncarnation(restore);
    // The members start one after another, or all at once as after a power outage.
    const withinMs = pick(random, [300, 10, 10]);
    for (const [at, member] of members.entries()) {
      this.#world.forget(member);
      member.disk.wipe();
      member.wiped = false;
      member.corrupted = false;
      member.mayBootstrap = at < parameters.nodes;
      member.floor = floor;
      member.backup = restore?.stateFor(at);
      this.#world.startLater(member, between(random, 0, withinMs));
      if (chance(random, 700)) this.#diskTriggers.atRandomWrite(member, random);
    }
  }
}
