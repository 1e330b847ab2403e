/**
 * REPLAY, for what LINEAR's search by domain leaves out (queues, slots, cool-downs, lists, limits): the committed log is the order,
 * and every answer that reached a client says what a single lease table says at that revision. No member's state is looked at.
 * The table is that of the reference relation, so an answer that deviates in a harmless way is rejected too.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Command } from '../../../src/lease/commands.js';
import type { Entry } from '../../../src/raft/types.js';
import { stateChange } from '../../../src/replica/limits.js';
import type { Loaded } from '../../../src/replica/types.js';
import type { Attempt } from '../clients/attempts.js';
import type { Report } from '../observation.js';
import { checkContents } from '../reference/contents.js';
import { type LeaseModel, stateOnDisk } from '../reference/lease-model.js';

/** See the head of the file. One for each incarnation. */
export class Replay {
  readonly #incarnation: string;
  readonly #table: LeaseModel;
  readonly #log = new Map<number, { readonly term: number; readonly command: Command | undefined }>();

  /** `first`: what the first member of the history started with. */
  constructor(first: Loaded) {
    this.#incarnation = first.genesis.incarnation;
    this.#table = stateOnDisk(first);
  }

  /** An entry is committed. */
  committed({ index, term }: Entry, command: Command | undefined): void {
    this.#log.set(index, { term, command });
  }

  /** Once, at the end of the run. */
  judge(attempts: readonly Attempt[], report: Report): void {
    const table = this.#table;
    // Else the log would be an order of other calls than those that were made.
    const asked = attempts.flatMap(({ call }) => (call.type === 'changeLimits' ? [stateChange(call.change)] : []));
    for (const [index, { command }] of this.#log) {
      if (command?.type !== 'limits' || asked.some((change) => isDeepStrictEqual(change, command.change))) continue;
      report({ code: 'REPLAY', text: `entry ${index} changes the limits as nobody asked` });
    }
    const told = attempts.flatMap(({ client, call, reply, answeredBy }) =>
      reply?.type === 'answer' && answeredBy?.incarnation === this.#incarnation
        ? [{ client, call, answer: reply.answer, revision: answeredBy.revision }]
        : [],
    );
    for (const { client, call, answer, revision } of told.sort((left, right) => left.revision - right.revision)) {
      const fail = (text: string): void => {
        report({ code: 'REPLAY', text: `the answer to ${client} at ${revision} ${text}` });
      };
      while (table.revision < revision) {
        const next = this.#log.get(table.index + 1);
        if (next === undefined) {
          fail('is of an entry that nobody applied');
          return;
        }
        table.apply(next.term, next.command);
      }
      checkContents(table, call, answer, fail);
    }
  }
}
