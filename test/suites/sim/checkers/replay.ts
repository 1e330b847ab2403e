/** Checks every client response against a replay of the committed log. */
import { isDeepStrictEqual } from 'node:util';
import type { LimitsChange, PrefixQuota } from '../../../../src/base/shared-limits.js';
import type { Command } from '../../../../src/core/lease/commands.js';
import type { Result } from '../../../../src/core/lease/types.js';
import type { Entry } from '../../../../src/core/raft/types.js';
import { stateChange } from '../../../../src/core/replica/limits.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { emptyState } from '../../../../src/server/storage/first-state.js';
import { LeaseModel } from '../../../core/lease/model.js';
import type { Attempt } from '../clients/attempts.js';
import type { Report } from '../observation.js';
import { checkContents, reportsResult } from './responses.js';

/**
 * Reports REPLAY when a response differs from the state of a single lease table at the response's revision. This
 * covers what the per-domain linearizability search leaves out: queues, slots, cool-downs, lists and limits.
 *
 * The checker reads no member's state. Its table is the reference model's, so it also rejects a response that deviates
 * harmlessly. Each incarnation has its own instance.
 */
export class ReplayChecker {
  readonly #incarnation: string;
  readonly #table: LeaseModel;
  readonly #empty: LeaseModel;
  readonly #log = new Map<number, { readonly term: number; readonly command: Command | undefined }>();

  /** `first` is the disk state that the incarnation's first member started with. */
  constructor(first: Loaded) {
    this.#incarnation = first.genesis.incarnation;
    this.#table = LeaseModel.load(first);
    this.#empty = new LeaseModel(emptyState(first.genesis).summary, first.genesis.numbering.base);
  }

  /** Records a committed entry. */
  committed({ index, term }: Entry, command: Command | undefined): void {
    this.#log.set(index, { term, command });
  }

  /** Checks all responses. Call it once, at the end of the run. */
  check(attempts: readonly Attempt[], report: Report): void {
    const table = this.#table;
    this.#checkLimits(attempts, report);
    const responses = attempts.flatMap(({ client, call, reply, respondedWith: answeredBy }) =>
      reply?.type === 'answer' && answeredBy?.incarnation === this.#incarnation
        ? [{ client, call, answer: reply.answer, revision: answeredBy.revision }]
        : [],
    );
    let result: Result | undefined;
    for (const { client, call, answer, revision } of responses.sort((left, right) => left.revision - right.revision)) {
      const fail = (text: string): void => {
        report({ code: 'REPLAY', text: `the response to ${client} at revision ${revision} ${text}` });
      };
      while (table.revision < revision) {
        const next = this.#log.get(table.index + 1);
        if (next === undefined) {
          fail('reflects an entry that no member applied');
          return;
        }
        result = table.apply(next.term, next.command);
      }
      // A member that joins a restored cluster is empty, one revision before the table, until it gets a snapshot.
      checkContents(revision < table.revision ? this.#empty : table, call, answer, fail);
      if (!reportsResult(answer, result))
        fail(`is ${JSON.stringify(answer)}, but its entry gave ${JSON.stringify(result)}`);
    }
  }

  /** The log must contain the changes that clients requested. Otherwise the replay would prove nothing about them. */
  #checkLimits(attempts: readonly Attempt[], report: Report): void {
    const requested = attempts.flatMap(({ call }) => (call.type === 'changeLimits' ? [call.change] : []));
    let quotas = this.#table.limits.prefixes;
    for (const [index, { command }] of this.#log) {
      if (command?.type !== 'limits') continue;
      if (!requested.some((change) => isDeepStrictEqual(expectedChange(quotas, change), command.change)))
        report({ code: 'REPLAY', text: `entry ${index} makes a change of limits that no client requested` });
      quotas = command.change.prefixes ?? quotas;
    }
  }
}

/** The change of one quota must keep all others that the previous entry left. */
function expectedChange(before: readonly PrefixQuota[], change: LimitsChange): ReturnType<typeof stateChange> {
  const quotas = new Map(before.map((quota) => [quota.prefix, quota]));
  if (change.setQuota !== undefined) quotas.set(change.setQuota.prefix, change.setQuota);
  else if (change.removeQuota !== undefined) quotas.delete(change.removeQuota);
  else return stateChange(change);
  return { prefixes: [...quotas.values()] };
}
