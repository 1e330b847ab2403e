/** Coverage counters for membership changes. */
import { keyOf, sameMember } from '../../../../../src/core/raft/member.js';
import type { Configuration, Member } from '../../../../../src/core/raft/types.js';
import { membershipOf } from '../../../../../src/core/raft/view.js';
import type { Coverage } from '../../coverage.js';
import type { Observer, Process, Step } from '../../observation.js';

/** A member's state at the end of its previous step. */
interface MemberState {
  readonly configuration: Configuration;
  readonly index: number;
  readonly leading: boolean;
}

/** Counts the stages and rare cases of membership changes, as seen in the logs of the running members. */
export class MemberPathCounter implements Observer {
  readonly #coverage: Coverage;
  readonly #before = new Map<number, MemberState>();
  /** Every member that has been leader. */
  readonly #led = new Set<string>();

  constructor(coverage: Coverage) {
    this.#coverage = coverage;
  }

  started({ member, genesis }: Process): void {
    if (!includesMember(genesis.members, member)) this.#count('member started that was added');
  }

  stepped(step: Step): void {
    const { process, context } = step;
    const { configuration, index } = membershipOf(context.raft);
    const before = this.#before.get(process.run);
    const leading = context.raft.role.type === 'leader';
    if (before?.configuration !== configuration || before.leading !== leading) {
      this.#before.set(process.run, { configuration, index, leading });
      if (before !== undefined) this.#changed(step, before, { configuration, index, leading });
    }
    for (const effect of step.effects) this.#effect(effect, process, configuration);
  }

  ended({ run }: Process): void {
    this.#before.delete(run);
  }

  #changed({ process: { member }, context: { raft } }: Step, before: MemberState, now: MemberState): void {
    const { voters, outgoing } = now.configuration;
    if (now.index < before.index) this.#count('change of the members cut off');
    if (!now.leading) return;
    this.#led.add(keyOf(member));
    if (!before.leading) {
      if (outgoing.length > 0) this.#count('joint configuration taken over');
      return;
    }
    if (outgoing.length === 0) return;
    this.#count('joint configuration begun');
    this.#count(`change with ${voters.length} voters`);
    this.#count(`change with ${outgoing.length} voters`);
    if (!includesMember(voters, member)) this.#count('leader about to leave');
    if (raft.log.compactionPoint.index > before.index) this.#count('joint configuration behind a compacted one');
    const replaced = outgoing.some(
      (old) =>
        this.#led.has(keyOf(old)) && !includesMember(voters, old) && voters.some(({ node }) => node === old.node),
    );
    if (replaced) this.#count('former leader replaced');
  }

  #effect(effect: Step['effects'][number], { member, genesis }: Process, configuration: Configuration): void {
    if (effect.type === 'persist') {
      const { install } = effect.write;
      if (install === undefined) return;
      if (!includesMember(genesis.members, member)) this.#count('joined by a snapshot');
      if (install.configuration.outgoing.length > 0) this.#count('joint configuration in a snapshot');
      return;
    }
    if (effect.type !== 'send') return;
    const { message } = effect;
    const votes = includesMember(configuration.voters, member) || includesMember(configuration.outgoing, member);
    if (message.type === 'notMember') this.#count('told to be no member');
    else if (message.type === 'timeoutNow' && !votes) this.#count('leader that left handed over');
    else if (message.type === 'voteReply' && message.granted && !votes)
      this.#count('vote of who does not know that it counts');
  }

  #count(name: string): void {
    this.#coverage.count(name);
  }
}

function includesMember(members: readonly Member[], member: Member): boolean {
  return members.some((each) => sameMember(each, member));
}
