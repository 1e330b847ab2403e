/** What an operator must not do with a copy of a data directory (S7): put it back, or run it beside its member. */
import { ByteDisk } from '../disk/byte-disk.js';
import { ObjectDisk } from '../disk/object-disk.js';
import type { SimMember } from '../member.js';
import type { Step } from '../observation.js';
import { CLUSTER } from '../process.js';
import type { World } from '../world.js';

/** A member that was stopped for a copy starts again after so many milliseconds. */
const BACK_MS = 10;
const KILLED = { lose: 'none', underWay: 'lost' } as const;

/** See the head of the file. One for each run. */
export class Copies {
  readonly #world: World;
  readonly #copies = new Map<SimMember, unknown>();
  readonly #clones: SimMember[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  /** After the member ran on for `ms`, the copy takes the place of its directory. */
  rollBack(member: SimMember, ms: number): void {
    const world = this.#world;
    this.#withCopy(member, ms, (copy) => {
      world.coverage.count('directory rolled back');
      world.unjudged = true;
      member.kill(KILLED);
      world.forget(member);
      member.disk.restore(copy);
      world.startLater(member, BACK_MS);
    });
  }

  /**
   * After the member ran on for `ms`, a second process starts on the copy. While everybody refuses it, the run is judged as
   * any other. Who does not hear the first process lets the second in: then one voter has two votes, and nothing is promised.
   */
  clone(member: SimMember, ms: number): void {
    const world = this.#world;
    this.#withCopy(member, ms, (copy) => {
      if (world.healed) return;
      world.coverage.count('directory cloned');
      const { node } = member;
      const Disk = world.parameters.codecs ? ByteDisk : ObjectDisk;
      const disk = new Disk(world.surroundings(`clone ${node}`), { node, cluster: CLUSTER }, world.parameters.disk);
      disk.restore(copy);
      const admitted = (): void => {
        if (!world.unjudged) world.coverage.count('clone let in');
        world.unjudged = true;
      };
      const clone = member.twin(disk, ({ events }) => {
        if (events.some(({ type }) => type === 'hello')) admitted();
      });
      this.#clones.push(clone);
      clone.start();
      const { boot } = clone;
      const greets = ({ events }: Step): boolean =>
        events.some((event) => event.type === 'hello' && event.boot === boot);
      world.moments.when(Infinity, greets, admitted);
    });
  }

  /** The operator stops every second process. */
  stopClones(): void {
    for (const clone of this.#clones.splice(0)) clone.kill(KILLED);
  }

  /** No copy that was made so far is used any more. */
  discard(): void {
    this.#copies.clear();
    this.stopClones();
  }

  #withCopy(member: SimMember, ms: number, use: (copy: unknown) => void): void {
    if (member.process === undefined || member.wiped || member.flipped) return;
    member.kill(KILLED);
    const copy = member.disk.copy();
    this.#copies.set(member, copy);
    this.#world.startLater(member, BACK_MS);
    this.#world.scheduler.after(ms, () => {
      if (this.#copies.get(member) === copy && !member.wiped && !member.flipped && !member.gone) use(copy);
    });
  }
}
