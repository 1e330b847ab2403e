/** Checks that a leader withholds entries only from followers that it can do without, and only until a tick (DEFER). */
import { currentConfiguration } from '../../../../src/core/raft/configuration.js';
import { lastIndexOf } from '../../../../src/core/raft/log.js';
import { quorumValue } from '../../../../src/core/raft/quorum.js';
import type { Coverage } from '../coverage.js';
import type { Observer, Process, Report, Step } from '../observation.js';

export class DeferralChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  /** The latest tick of each process, and its configuration at that tick. */
  readonly #ticks = new Map<number, { readonly tick: number; readonly configuration: unknown }>();

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  started(): void {
    // A process starts as a follower.
  }

  ended({ run }: Process): void {
    this.#ticks.delete(run);
  }

  stepped({ process, context: { raft } }: Step): void {
    if (raft.role.type !== 'leader') return;
    const configuration = currentConfiguration(raft.configurations);
    const before = this.#ticks.get(process.run);
    if (before?.tick !== raft.ticks) this.#ticks.set(process.run, { tick: raft.ticks, configuration });
    const withheld = [...raft.role.peers.values()]
      .filter(
        ({ flow, next }) => flow.type === 'replicate' && flow.inflight.length === 0 && next <= lastIndexOf(raft.log),
      )
      .map(({ key }) => key);
    if (withheld.length === 0) return;
    this.#coverage.count('append withheld');
    const text = `${process.member.node} withholds entries from ${withheld.join(', ')}`;
    const hasQuorum = quorumValue(configuration.voterSets, (voter) => (withheld.includes(voter) ? 0 : 1)) === 1;
    if (before?.tick !== raft.ticks) this.#report({ code: 'DEFER', text: `${text} beyond a tick` });
    else if (!hasQuorum && before.configuration === configuration)
      this.#report({ code: 'DEFER', text: `${text}, and the others are no majority` });
  }
}
