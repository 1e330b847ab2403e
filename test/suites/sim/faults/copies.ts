import { ByteDisk } from '../disk/byte-disk.js';
import { ObjectDisk } from '../disk/object-disk.js';
import type { SimMember } from '../member.js';
import type { Step } from '../observation.js';
import { CLUSTER } from '../process.js';
import type { World } from '../world.js';

/** The delay before a member restarts after its directory was copied or rolled back. */
const BACK_MS = 10;
const KILLED = { lose: 'none', inFlight: 'lost' } as const;

/** Injects operator mistakes with a copy of a data directory: restoring it, or running it beside the original. */
export class Copies {
  readonly #world: World;
  readonly #copies = new Map<SimMember, unknown>();
  readonly #clones: SimMember[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  /** Copies the member's directory, lets the member run for `ms`, then replaces the directory with the copy. */
  rollBack(member: SimMember, ms: number): void {
    const world = this.#world;
    this.#withCopy(member, ms, (copy) => {
      world.coverage.count('directory rolled back');
      world.checksDisabled = true;
      member.kill(KILLED);
      world.forget(member);
      member.disk.restore(copy);
      world.startLater(member, BACK_MS);
    });
  }

  /** Copies all directories at one moment, as volume snapshots do, and puts the copies back after `ms`. */
  rollBackAll(ms: number): void {
    const world = this.#world;
    const { members } = world;
    const isIntact = ({ wiped, corrupted, gone }: SimMember): boolean => !wiped && !corrupted && !gone;
    if (!members.every((member) => member.process !== undefined && isIntact(member))) return;
    const rollBackHistory = world.tenures.copyFolders();
    for (const member of members) {
      member.kill(KILLED);
      world.startLater(member, BACK_MS);
    }
    const copies = members.map((member) => [member, member.disk.copy()] as const);
    for (const [member, copy] of copies) this.#copies.set(member, copy);
    // The cluster needs an election before it issues tokens that the rollback can erase.
    world.scheduler.after(ms + 2 * world.parameters.replica.electionMaxMs, () => {
      if (!copies.every(([member, copy]) => this.#copies.get(member) === copy && isIntact(member))) return;
      if (world.healed) return;
      world.coverage.count('all directories rolled back');
      this.discard();
      for (const member of members) member.kill(KILLED);
      world.rollBack();
      rollBackHistory();
      // The erased terms will be used again. Their real messages end with the connections of the stopped processes.
      world.network.forgetMessages();
      for (const [member, copy] of copies) {
        member.disk.restore(copy);
        world.startLater(member, BACK_MS);
      }
    });
  }

  /**
   * Copies the member's directory and starts a second process on the copy after `ms`. The checks stay on while all
   * peers reject the clone. A peer that cannot hear the original accepts the clone. One voter then has two votes, so no
   * guarantee holds and the checks are disabled.
   */
  clone(member: SimMember, ms: number): void {
    const world = this.#world;
    this.#withCopy(member, ms, (copy) => {
      if (world.healed) return;
      world.coverage.count('directory cloned');
      const disk = this.#diskWith(member, copy);
      const admitted = (): void => {
        if (!world.checksDisabled) world.coverage.count('clone let in');
        world.checksDisabled = true;
      };
      const clone = member.createClone(disk, ({ events }) => {
        if (events.some(({ type }) => type === 'hello')) admitted();
      });
      this.#clones.push(clone);
      clone.start();
      const { boot } = clone;
      const greets = ({ events }: Step): boolean =>
        events.some((event) => event.type === 'hello' && event.boot === boot);
      world.stepTriggers.when(Infinity, greets, admitted);
    });
  }

  /** Kills the member, and returns a second machine with a copy of its directory. No checker observes that machine. */
  keepDark(member: SimMember): SimMember {
    member.kill(KILLED);
    return member.createClone(this.#diskWith(member, member.disk.copy()), () => undefined);
  }

  /** Kills all clones. */
  stopClones(): void {
    for (const clone of this.#clones.splice(0)) clone.kill(KILLED);
  }

  /** Kills all clones and cancels the pending uses of all copies. */
  discard(): void {
    this.#copies.clear();
    this.stopClones();
  }

  #diskWith({ node }: SimMember, copy: unknown): ByteDisk | ObjectDisk {
    const world = this.#world;
    const Disk = world.parameters.codecs ? ByteDisk : ObjectDisk;
    const disk = new Disk(world.runtimeFor(`clone ${node}`), { node, cluster: CLUSTER }, world.parameters.disk);
    disk.restore(copy);
    return disk;
  }

  #withCopy(member: SimMember, ms: number, use: (copy: unknown) => void): void {
    if (member.process === undefined || member.wiped || member.corrupted) return;
    member.kill(KILLED);
    const copy = member.disk.copy();
    this.#copies.set(member, copy);
    this.#world.startLater(member, BACK_MS);
    this.#world.scheduler.after(ms, () => {
      if (this.#copies.get(member) === copy && !member.wiped && !member.corrupted && !member.gone) use(copy);
    });
  }
}
