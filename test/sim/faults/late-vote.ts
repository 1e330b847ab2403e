/**
 * A leader's request for a vote comes late: its lane stood still, while a snapshot came over another one. By then the
 * member has heard no leader for a time-out, so it votes; and while that is written, the snapshot replaces its log, which
 * was the longer one (P10).
 */
import type { Domain } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { isUpToDate, lastIndexOf, lastPosition, termAt } from '../../../src/raft/log.js';
import type { Raft } from '../../../src/raft/state.js';
import type { SnapshotMeta, Vote } from '../../../src/raft/types.js';
import type { SimMember } from '../member.js';
import type { World } from '../world.js';

/** Entries that the member has alone, beside those of the run. */
const ENTRIES = 40;
/** What does not come within so many greatest election time-outs is not waited for. */
const PATIENCE_ELECTIONS = 3;

/** See the head of the file: for a member that was cut off with entries that nobody else has. */
export class LateVote {
  readonly #world: World;
  readonly #member: SimMember;
  #asked: Vote | undefined;

  /** `term`: the one in which the member was cut off. */
  constructor(world: World, member: SimMember, term: number) {
    this.#world = world;
    this.#member = member;
    const { node } = member;
    // The log that it has alone is to end behind the snapshot. Nobody holds such a lease, so that nothing comes of it.
    const idle = {
      type: 'forceRelease',
      domain: 'nobody' as Domain,
      token: 1 as Revision,
      note: 'an operator',
    } as const;
    for (let sent = 0; sent < ENTRIES; sent++) world.clients.operate(idle, node);
    let handedOver = false;
    world.snares.lay('late vote', (effect, { process, context: { raft, leadership } }) => {
      if (process.member.node === node) {
        if (effect.type !== 'stage' || effect.chunk.total === undefined) return false;
        if (this.#asked !== undefined && isReplaced(raft, effect.chunk.meta, this.#asked)) this.#meet(this.#asked);
        return true;
      }
      if (effect.type === 'send' && effect.message.type === 'vote' && effect.message.to.node === node) {
        if (handedOver) this.#asked = effect.message;
      } else if (!handedOver && leadership?.ready !== undefined && raft.hard.term > term) {
        // The member refuses the first leader, whose log ended in the same term as its own; it votes for the next one.
        handedOver = true;
        const next = world.members.find((each) => each !== member && each.node !== process.member.node);
        if (next !== undefined)
          world.clients.operate({ type: 'transferLeadership', to: next.node }, process.member.node);
      }
      return false;
    });
  }

  /** The leader that the member is to hear of has been elected, or is about to be. */
  get isAsked(): boolean {
    return this.#asked !== undefined;
  }

  /** The last chunk is about to be written. */
  #meet(vote: Vote): void {
    const { members, moments, network, scheduler, coverage, parameters } = this.#world;
    const { node, disk } = this.#member;
    const patienceMs = PATIENCE_ELECTIONS * parameters.replica.electionMaxMs;
    const others = members.filter((each) => each !== this.#member).map((each) => each.node);
    disk.stall();
    for (const other of others) network.cut(other, node);
    const end = (): void => {
      disk.resume();
      for (const other of others) network.mend(other, node);
    };
    scheduler.after(patienceMs, end);
    moments.when(
      patienceMs,
      ({ process, context }) => process.member.node === node && context.raft.leader === undefined,
      () => {
        coverage.count('vote asked for late');
        network.deliverLate(vote);
        moments.when(
          patienceMs,
          ({ process, effects }) => process.member.node === node && effects.some(({ type }) => type === 'persist'),
          end,
        );
      },
    );
  }
}

/** Whether the snapshot replaces entries of the log, and the member would vote for who asks. */
function isReplaced({ log, hard }: Raft, { index, term }: SnapshotMeta, { term: asked, last }: Vote): boolean {
  if (hard.term !== asked || hard.vote !== undefined || !isUpToDate(last, lastPosition(log))) return false;
  return index <= lastIndexOf(log) && termAt(log, index) !== term;
}
