/** Checks the repairs of a run in which no operator changes the members (REPAIR). */
import type { NodeId } from '../../../../src/base/ids.js';
import { keyOf } from '../../../../src/core/raft/member.js';
import type { Configuration } from '../../../../src/core/raft/types.js';
import { membershipOf } from '../../../../src/core/raft/view.js';
import { REPAIR_TURN_TIMEOUTS } from '../../../../src/core/replica/repair/peers.js';
import { hasBadDisk } from '../../../../src/core/replica/repair/state.js';
import type { Coverage } from '../coverage.js';
import type { SimMember } from '../member.js';
import { isSettled } from '../membership.js';
import type { Observer, Report, Step } from '../observation.js';

/** Reports a repair that begins within the turn of another, and counts the steps of repairs. */
export class RepairChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #seen = new WeakSet<Configuration>();
  /** When each node was first listed twice. */
  readonly #begunAt = new Map<NodeId, number>();

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  started(): void {
    // Only the steps matter.
  }

  ended(): void {
    // Only the steps matter.
  }

  stepped({ context, events, at }: Step): void {
    if (context.options.autoRepair !== true) return;
    for (const event of events) {
      if (event.type === 'damaged') this.#coverage.count('damage found by a running node');
      if (event.type === 'rewritten' && event.error === undefined) this.#coverage.count('store rewritten');
    }
    const { configuration } = membershipOf(context.raft);
    if (this.#seen.has(configuration)) return;
    this.#seen.add(configuration);
    const { voters, learners } = configuration;
    const replaced = learners.filter(({ node }) => voters.some((voter) => voter.node === node));
    for (const { node } of replaced) if (!this.#begunAt.has(node)) this.#begunAt.set(node, at);
    // The margin covers the drift of the leader's clock.
    const turnMs = 0.9 * REPAIR_TURN_TIMEOUTS * context.options.electionMaxMs;
    if (replaced.filter(({ node }) => at - (this.#begunAt.get(node) ?? at) < turnMs).length > 1)
      this.#report({ code: 'REPAIR', text: `several nodes are replaced at once: ${replaced.map(keyOf).join(' ')}` });
  }
}

/** Whether `machine` runs as a voter of the leader's settled configuration, and knows of no damage. */
export function isRepaired(leader: SimMember | undefined, { process, replica }: SimMember): boolean {
  const raft = leader?.replica?.context.raft;
  if (raft === undefined || process === undefined || replica === undefined || !isSettled(raft)) return false;
  const { voters } = membershipOf(raft).configuration;
  return voters.some((voter) => keyOf(voter) === keyOf(process.member)) && !hasBadDisk(replica.context.repair);
}
