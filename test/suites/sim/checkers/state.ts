/** Compares the members' lease state with the reference model. */
import { isDeepStrictEqual } from 'node:util';
import { allRecords } from '../../../../src/core/lease/records.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { contents, type Contents, inOrder } from '../../../core/lease/kit.js';
import { LeaseModel } from '../../../core/lease/model.js';
import type { Report, Step } from '../observation.js';

const SUMMARY = ['revision', 'grantsFrozen', 'limits', 'clusterVersion'] as const;
const LISTS = ['leases', 'waiters', 'coolDowns', 'semaphore', 'schedules'] as const;

/**
 * Reports STATE if the first member to apply an entry reaches another state than the model. SMS compares the other
 * members with that one, but cannot see a mistake that all of them make. Each incarnation has its own instance.
 *
 * Reports FORGET if that member has lost a semaphore that the model keeps.
 */
export class StateChecker {
  /** The caller applies each committed entry to this model, before it reports the step. */
  readonly model: LeaseModel;
  readonly #report: Report;
  readonly #reportLoss: Report;
  #comparedRevision = 0;

  /** `first` is the disk state that the incarnation's first member started with. `reportLoss` gets FORGET. */
  constructor(first: Loaded, report: Report, reportLoss: Report) {
    this.model = LeaseModel.load(first);
    this.#report = report;
    this.#reportLoss = reportLoss;
  }

  stepped({ process, context: { lease, applied } }: Step): void {
    const { model } = this;
    if (applied !== model.index || model.revision === this.#comparedRevision) return;
    const compare = (what: string, found: unknown, expected: unknown): void => {
      if (isDeepStrictEqual(found, expected)) return;
      const difference = `expected ${JSON.stringify(expected)}, found ${JSON.stringify(found)}`;
      this.#report({ code: 'STATE', text: `${what} of ${process.member.node} at entry ${applied}: ${difference}` });
    };
    for (const { name } of model.semaphore) {
      if (lease.slots.has(name)) continue;
      this.#reportLoss({ code: 'FORGET', text: `${process.member.node} lacks semaphore ${name} at entry ${applied}` });
    }
    const [found, expected] = [contents(allRecords(lease)), inOrder(model)];
    for (const field of SUMMARY) compare(field, lease[field], model[field]);
    for (const list of LISTS) compare(list, found[list], expected[list]);
    compare('forgotten', lease.requests.forgotten, model.forgotten);
    compare('number of finished requests', found.finished.length, expected.finished.length);
    compare('finished requests', this.#newlyFinished(found), this.#newlyFinished(expected));
    this.#comparedRevision = model.revision;
  }

  /** A finished request never changes, so one comparison is enough. */
  #newlyFinished({ finished }: Contents): Contents['finished'] {
    return finished.filter(({ finishedAt }) => finishedAt > this.#comparedRevision);
  }
}
