/** MEMBER: a learner that is made a voter has the log, at least up to where it was added; who is told to be no member falls silent. */
import type { Entry } from '../../../../src/raft/types.js';
import type { DiskView } from '../../../scenario/harness/invariants.js';
import type { Report, Step } from '../../observation.js';
import { keyOf } from '../../reference/members.js';

/** See the head of the file. One for each incarnation. */
export class MembersJudge {
  readonly #report: Report;
  /** The learners of the newest committed configuration, each with the index that added it. */
  #added = new Map<string, number>();
  /** Processes that were told, and have heard of no leader since; within a step of several events they may have. */
  readonly #told = new Set<number>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** Each entry once, in order. */
  committed({ index, configuration }: Entry): void {
    if (configuration === undefined) return;
    this.#added = new Map(configuration.learners.map(keyOf).map((key) => [key, this.#added.get(key) ?? index]));
  }

  /** `disks` by the key of their member. */
  stepped({ process, events, effects, context: { raft } }: Step, disks: ReadonlyMap<string, DiskView>): void {
    const { run, member } = process;
    if (raft.role.type === 'leader' && this.#added.size > 0) {
      for (const voter of raft.configurations.at(-1)?.configuration.voters ?? []) {
        const added = this.#added.get(keyOf(voter)) ?? 0;
        if (added > raft.commit || (disks.get(keyOf(voter))?.last ?? 0) >= added) continue;
        this.#report({
          code: 'MEMBER',
          text: `${voter.node} is made a voter, and lacks the entry ${added} that added it`,
        });
      }
    }
    if (raft.leader !== undefined || events.length > 1) this.#told.delete(run);
    else if (
      this.#told.has(run) &&
      effects.some((effect) => effect.type === 'send' && effect.message.type === 'preVote')
    ) {
      this.#report({ code: 'MEMBER', text: `${member.node} campaigns, and was told that it is no member` });
    } else {
      const [event] = events;
      if (event?.type === 'message' && event.message.type === 'notMember' && event.message.term >= raft.hard.term)
        this.#told.add(run);
    }
  }
}
