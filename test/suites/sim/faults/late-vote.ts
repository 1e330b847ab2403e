import type { Domain } from '../../../../src/base/ids.js';
import type { Revision } from '../../../../src/base/revision.js';
import { isUpToDate, lastIndexOf, lastPosition, termAt } from '../../../../src/core/raft/log.js';
import type { Raft } from '../../../../src/core/raft/state.js';
import type { SnapshotMeta, Vote } from '../../../../src/core/raft/types.js';
import type { SimMember } from '../member.js';
import type { World } from '../world.js';

/** The number of extra entries that only the isolated member has. */
const ENTRIES = 40;
/** Each step waits for at most this many maximum election timeouts. */
const MAX_WAIT_ELECTIONS = 3;

/**
 * Delivers a vote request late to a member that was isolated with unreplicated entries. The stream with the request
 * stalls while a snapshot arrives on another stream. By then the member has heard no leader for an election timeout, so
 * it votes. While the vote is being written, the snapshot replaces its longer log. See
 * `test/suites/scenario/raft/P10-install-during-write.txt`.
 */
export class LateVote {
  readonly #world: World;
  readonly #member: SimMember;
  #asked: Vote | undefined;

  /** `term` is the term in which the member was isolated. */
  constructor(world: World, member: SimMember, term: number) {
    this.#world = world;
    this.#member = member;
    const { node } = member;
    // The member's log must extend past the snapshot. These entries have no effect, because the lease does not exist.
    const idle = {
      type: 'forceRelease',
      domain: 'nobody' as Domain,
      token: 1 as Revision,
      note: 'an operator',
    } as const;
    for (let sent = 0; sent < ENTRIES; sent++) world.clients.operate(idle, node);
    let transferRequested = false;
    world.effectTriggers.set('late vote', (effect, { process, context: { raft, leadership } }) => {
      if (process.member.node === node) {
        if (effect.type !== 'stage' || effect.chunk.total === undefined) return false;
        if (this.#asked !== undefined && isReplaced(raft, effect.chunk.meta, this.#asked))
          this.#deliverDuringInstall(this.#asked);
        return true;
      }
      if (effect.type === 'send' && effect.message.type === 'vote' && effect.message.to.node === node) {
        if (transferRequested) this.#asked = effect.message;
      } else if (!transferRequested && leadership?.ready !== undefined && raft.hard.term > term) {
        // The member would reject the first new leader, whose log ended in the same term. It can vote for the next.
        transferRequested = true;
        const next = world.members.find((each) => each !== member && each.node !== process.member.node);
        if (next !== undefined)
          world.clients.operate({ type: 'transferLeadership', to: next.node }, process.member.node);
      }
      return false;
    });
  }

  /** Whether the vote request to be delivered late has been sent. Its sender is, or is about to be, the leader. */
  get isAsked(): boolean {
    return this.#asked !== undefined;
  }

  /** Stalls the write of the last snapshot chunk, and delivers the vote request once the member knows no leader. */
  #deliverDuringInstall(vote: Vote): void {
    const { members, stepTriggers, network, scheduler, coverage, parameters } = this.#world;
    const { node, disk } = this.#member;
    const maxWaitMs = MAX_WAIT_ELECTIONS * parameters.replica.electionMaxMs;
    const others = members.filter((each) => each !== this.#member).map((each) => each.node);
    disk.stall();
    for (const other of others) network.partition(other, node);
    const end = (): void => {
      disk.resume();
      for (const other of others) network.healLink(other, node);
    };
    scheduler.after(maxWaitMs, end);
    stepTriggers.when(
      maxWaitMs,
      ({ process, context }) => process.member.node === node && context.raft.leader === undefined,
      () => {
        coverage.count('vote asked for late');
        network.deliverLate(vote);
        stepTriggers.when(
          maxWaitMs,
          ({ process, effects }) => process.member.node === node && effects.some(({ type }) => type === 'persist'),
          end,
        );
      },
    );
  }
}

/** Whether the snapshot would replace entries of the member's log, and the member would grant the vote. */
function isReplaced({ log, hard }: Raft, { index, term }: SnapshotMeta, { term: asked, last }: Vote): boolean {
  if (hard.term !== asked || hard.vote !== undefined || !isUpToDate(last, lastPosition(log))) return false;
  return index <= lastIndexOf(log) && termAt(log, index) !== term;
}
