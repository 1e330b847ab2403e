import type { Random } from '../../../src/base/random.js';
import { pickSome } from './fault.js';

/** Orders faults in rounds. A round has each fault once, in random order, and ends when all have been injected. */
export class FaultSchedule<Fault> {
  readonly #faults: readonly Fault[];
  readonly #random: Random;
  #round: Fault[] = [];

  constructor(faults: readonly Fault[], random: Random) {
    this.#faults = faults;
    this.#random = random;
  }

  next(): Fault {
    if (this.#round.length === 0) this.#round = pickSome(this.#random, this.#faults, this.#faults.length);
    const fault = this.#round.shift();
    if (fault === undefined) throw new Error('a schedule needs at least one fault');
    return fault;
  }

  /** Puts a fault that could not be injected, for example for lack of a leader, at the end of this round. */
  repeat(fault: Fault): void {
    this.#round.push(fault);
  }
}
