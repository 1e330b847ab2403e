/** Checks the promotion of learners and the behaviour of removed nodes. */
import type { Entry } from '../../../../../src/core/raft/types.js';
import { type DiskView, keyOf } from '../../../scenario/harness/invariants.js';
import type { Report, Step } from '../../observation.js';

/**
 * Reports MEMBER if a learner is promoted before its disk holds the entry that added it, or if a node campaigns after
 * the leader reported its removal. Each incarnation has its own instance.
 */
export class MembershipChecker {
  readonly #report: Report;
  /** The learners of the newest committed configuration, each with the index that added it. */
  #added = new Map<string, number>();
  /**
   * Processes that received `notMember` and have not heard from a leader since. A step with several events clears the
   * mark, because the process may have heard from a leader in the middle of it.
   */
  readonly #removed = new Set<number>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** Records a committed entry. Call it once for each entry, in log order. */
  committed({ index, configuration }: Entry): void {
    if (configuration === undefined) return;
    this.#added = new Map(configuration.learners.map(keyOf).map((key) => [key, this.#added.get(key) ?? index]));
  }

  /** Checks one step. `disks` is indexed by member key. */
  stepped({ process, events, effects, context: { raft } }: Step, disks: ReadonlyMap<string, DiskView>): void {
    const { run, member } = process;
    if (raft.role.type === 'leader' && this.#added.size > 0) {
      for (const voter of raft.configurations.at(-1)?.configuration.voters ?? []) {
        const added = this.#added.get(keyOf(voter)) ?? 0;
        if (added > raft.commit || (disks.get(keyOf(voter))?.last ?? 0) >= added) continue;
        this.#report({
          code: 'MEMBER',
          text: `${voter.node} is promoted to voter but lacks entry ${added}, which added it`,
        });
      }
    }
    if (raft.leader !== undefined || events.length > 1) this.#removed.delete(run);
    else if (
      this.#removed.has(run) &&
      effects.some((effect) => effect.type === 'send' && effect.message.type === 'preVote')
    ) {
      this.#report({ code: 'MEMBER', text: `${member.node} campaigns after it was told that it is not a member` });
    } else {
      const [event] = events;
      if (event?.type === 'message' && event.message.type === 'notMember' && event.message.term >= raft.hard.term)
        this.#removed.add(run);
    }
  }
}
