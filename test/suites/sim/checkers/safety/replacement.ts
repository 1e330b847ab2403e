/** Checks the rule by which a replaced member retires. Its calls are not simulated. */
import { listMembers } from '../../../../../src/core/raft/member.js';
import { type CommittedMembers, committedMembers, replacementOf } from '../../../../../src/core/raft/replacement.js';
import type { Entry } from '../../../../../src/core/raft/types.js';
import { keyOf } from '../../../scenario/harness/invariants.js';
import type { Report, Step } from '../../observation.js';

/**
 * Gives every node every report that any node could have sent, however long ago. Reports RETIRED if that would stop a
 * voter, or a member that no committed configuration has dropped. Each incarnation has its own instance.
 */
export class ReplacementChecker {
  readonly #report: Report;
  /** The report with the highest index for each list of members. */
  readonly #reports = new Map<string, CommittedMembers>();
  /** Whether each member of the newest committed configuration votes. */
  #votes: ReadonlyMap<string, boolean> | undefined;
  readonly #dropped = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** Records a committed entry. Call it once for each entry, in log order. */
  committed({ configuration }: Entry): void {
    if (configuration === undefined) return;
    const votes = new Map(listMembers(configuration).map(({ member, voter }) => [keyOf(member), voter]));
    for (const key of this.#votes?.keys() ?? []) if (!votes.has(key)) this.#dropped.add(key);
    this.#votes = votes;
  }

  /** Checks a step that changed the node's log or commit index. */
  stepped({ process: { member, genesis }, context: { raft } }: Step): void {
    this.#votes ??= new Map(genesis.members.map((each) => [keyOf(each), true]));
    const own = committedMembers(raft);
    const listed = own.members.map(keyOf).join();
    if (own.index > (this.#reports.get(listed)?.index ?? -1)) this.#reports.set(listed, own);
    if (this.#dropped.has(keyOf(member)) && this.#votes.get(keyOf(member)) !== true) return;
    for (const report of this.#reports.values())
      if (replacementOf(raft, report) !== undefined)
        this.#report({
          code: 'RETIRED',
          text: `${member.node} is a rightful member, but the members at ${report.index} retire it`,
        });
  }
}
