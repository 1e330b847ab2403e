/** Checks that bootstrap creates one incarnation with a safe token base. */
import type { Incarnation, NodeId } from '../../../../../src/base/ids.js';
import { MAX_BOOTSTRAP_CLOCK_SPREAD_MS } from '../../../../../src/base/limits.js';
import type { Member } from '../../../../../src/core/raft/types.js';
import type { Machine } from '../../machine.js';
import type { Process, Report } from '../../observation.js';

/** Milliseconds allowed for clock drift and response latency, on top of the clock spread that bootstrap accepts. */
const CLOCK_TOLERANCE_MS = 500;

const DAY_US = 86_400_000_000;

/** A member's wall clock at its first start with an empty disk. Bootstrap reads that clock at some later time. */
interface FirstStart {
  readonly wallMs: number;
  readonly at: number;
  readonly machine: Machine;
}

/**
 * Reports FORM unless all of these hold:
 *
 * - New members create exactly one incarnation.
 * - Each member runs with a directory that the Genesis record or a later configuration lists.
 * - The members' clocks are close together.
 * - The token base is not below any member's clock.
 * - The token base is above the revision of a restored backup.
 * - If the highest clock is ahead of all earlier tokens, the base is above those tokens too. The same holds if the floor
 *   or the backup is ahead of the clocks, and within a day of those tokens.
 *
 * The checker reads the machines' clocks directly and does not trust the values that bootstrap reports.
 */
export class BootstrapChecker {
  readonly #now: () => number;
  readonly #report: Report;
  readonly #isAdmitted: (member: Member) => boolean;
  readonly #starts = new Map<NodeId, FirstStart>();
  /** The clock readings that existed when each incarnation was created. */
  readonly #known = new Map<Incarnation, readonly FirstStart[]>();
  /** The only incarnation that may exist since all disks were last empty. */
  #incarnation: Incarnation | undefined;
  #restoredRevision = 0;
  /** The floor or the backup's revision, if it was ahead of all clocks when the incarnation was created; otherwise 0. */
  #evidence = 0;

  /** `now` returns true time. `isAdmitted` tells whether any configuration has listed the member's directory. */
  constructor(now: () => number, isAdmitted: (member: Member) => boolean, report: Report) {
    this.#now = now;
    this.#isAdmitted = isAdmitted;
    this.#report = report;
  }

  /** Records that every member has an empty disk again. `restoredRevision` is that of a restored backup, or 0. */
  reset(restoredRevision: number): void {
    this.#restoredRevision = restoredRevision;
    this.#incarnation = undefined;
    this.#starts.clear();
  }

  /** Records that an operator set the clocks, which invalidates the earlier readings. */
  clocksSet(): void {
    this.#starts.clear();
  }

  /** Records that a member created an incarnation. Members that start later did not contribute a clock reading. */
  decided(
    incarnation: Incarnation,
    members: readonly { readonly machine: Machine; readonly floor: number | undefined }[],
  ): void {
    if (!this.#known.has(incarnation)) {
      const evidence = Math.max(this.#restoredRevision, ...members.map(({ floor = 0 }) => floor));
      const steady = [...this.#starts.values()].every((start) => this.#isSteady(start));
      this.#evidence = steady && members.every(({ machine }) => machine.wallMs * 1_000 < evidence) ? evidence : 0;
    }
    this.#known.set(incarnation, [...this.#starts.values()]);
  }

  /** Records that a process started, with or without data on its disk. */
  started(node: NodeId, machine: Machine): void {
    if (!this.#starts.has(node)) this.#starts.set(node, { wallMs: machine.wallMs, at: this.#now(), machine });
  }

  /**
   * Checks a process that starts its replica. `issued` is the highest revision issued so far. For the first process of
   * an incarnation, returns whether the new tokens are guaranteed to exceed all earlier ones.
   */
  replicaStarted({ member, genesis }: Process, issued: number): { readonly ahead: boolean } | undefined {
    const { incarnation, numbering, members } = genesis;
    if (!members.some(({ directory }) => directory === member.directory) && !this.#isAdmitted(member)) {
      this.#violation(`${member.node} runs with a directory that neither ${incarnation} nor any configuration lists`);
    }
    if (this.#incarnation === incarnation) return undefined;
    if (this.#incarnation !== undefined) {
      this.#violation(`${member.node} runs incarnation ${incarnation}, but other members run ${this.#incarnation}`);
      return undefined;
    }
    this.#incarnation = incarnation;
    const starts = this.#known.get(incarnation);
    if (starts === undefined) {
      this.#violation(`no member created incarnation ${incarnation}`);
      return undefined;
    }
    const steady = starts.filter((start) => this.#isSteady(start));
    const highestUs = Math.max(0, ...steady.map(({ wallMs }) => Math.floor(wallMs) * 1_000));
    if (numbering.base < highestUs) {
      this.#violation(`base ${numbering.base} is below a member's clock, which was ${highestUs}`);
    }
    if (numbering.base <= this.#restoredRevision)
      this.#violation(`base ${numbering.base} is not above revision ${this.#restoredRevision} of the backup`);
    const errors = starts.map(({ wallMs, at }) => wallMs - at);
    const apartMs = Math.max(...errors) - Math.min(...errors);
    if (steady.length === starts.length && apartMs > MAX_BOOTSTRAP_CLOCK_SPREAD_MS + CLOCK_TOLERANCE_MS) {
      this.#violation(`bootstrap succeeded although two clocks are ${apartMs.toFixed(0)} ms apart`);
    }
    const ahead = Math.max(highestUs, this.#evidence + DAY_US) > issued;
    if (ahead && numbering.base <= issued)
      this.#violation(`base ${numbering.base} is not above the earlier revision ${issued}`);
    return { ahead };
  }

  /** Whether the clock has not jumped since the reading. */
  #isSteady({ wallMs, at, machine }: FirstStart): boolean {
    return Math.abs(machine.wallMs - wallMs - (this.#now() - at) * machine.rate) < 1;
  }

  #violation(text: string): void {
    this.#report({ code: 'FORM', text });
  }
}
