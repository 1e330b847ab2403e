/**
 * A conformance kit for guards: named test cases that every guard must pass, whatever its store and data layout. The
 * kit does not depend on a test runner. Register {@link conformanceCases} with your own, or call
 * {@link checkConformance}.
 *
 * @packageDocumentation
 */
import { errorMessage } from '../../base/error-message.js';
import { withTimeout } from '../core/timeout.js';
import * as identity from './identity.js';
import * as interrupted from './interrupted.js';
import * as order from './order.js';
import { race } from './race.js';
import { CASE_NAMES, type CaseName, type GuardedStore, type GuardSubject } from './subject.js';

export { CASE_NAMES } from './subject.js';
export type { Between, CaseName, GuardedStore, GuardSubject } from './subject.js';
export type { Applied, FencedLease, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

/** Options of {@link conformanceCases} and {@link checkConformance}. */
export interface ConformanceOptions {
  /** Number of rounds in the case `two holders racing`; an integer of at least 1. Default: 1 000. */
  readonly rounds?: number;
  /** 32-bit seed for the pauses in the case `two holders racing`. A failure reports the seed. Default: 1. */
  readonly seed?: number;
  /** Time limit of one case in milliseconds, from 1 to 2^31 − 1. A case that exceeds it fails. Default: 120 000. */
  readonly limitMs?: number;
  /**
   * Whether the guard must honour `lease.issuer`, which marks the tokens of another coordinator, such as etcd. With true,
   * the case `another issuer` fails a guard that ignores that field. With false, no lease has it. By default, such a
   * guard passes with a process warning, because it is correct while all its leases come from Fencepost.
   */
  readonly otherIssuers?: boolean;
}

/** One test case, bound to the guard under test. */
export interface ConformanceCase {
  /** The name of the case. Names are stable across versions of the kit. */
  readonly name: CaseName;
  /** The reason from {@link GuardSubject.skips}, or undefined if the case is not skipped. */
  readonly skipped: string | undefined;
  /** Runs the case on a fresh store. Rejects with a descriptive error if the guard fails or the case is skipped. */
  readonly run: () => Promise<void>;
}

/** The result of one case, as returned by {@link checkConformance}. */
export interface ConformanceResult {
  /** The name of the case. */
  readonly name: CaseName;
  /** Whether the case passed, failed or was skipped. */
  readonly status: 'passed' | 'failed' | 'skipped';
  /** The failure message or the reason for the skip. Undefined if the case passed. */
  readonly reason: string | undefined;
}

interface Settings {
  readonly rounds: number;
  readonly seed: number;
  readonly otherIssuers: boolean | undefined;
}

type Run = (store: GuardedStore, settings: Settings) => Promise<void>;

const RUNS: Record<CaseName, Run> = {
  'first write': order.firstWrite,
  'equal token': order.equalToken,
  'higher token': order.higherToken,
  'stale token': order.staleToken,
  tenure: order.tenure,
  'stale after delete and re-creation': order.deleteAndCreate,
  'two items of one domain': order.twoItems,
  'two domains': order.twoDomains,
  'several domains in one mutation': order.severalDomains,
  'stale behind a raise': interrupted.staleBehindRaise,
  'raise during a stale write': interrupted.raiseDuringStaleWrite,
  'raise during the first write': interrupted.raiseDuringFirstWrite,
  'failed work': interrupted.failedWork,
  'crash between check and commit': interrupted.crash,
  'lost response': interrupted.lostResponse,
  restart: interrupted.restart,
  'passage of time': interrupted.passageOfTime,
  'tokens of different lengths': identity.lengths,
  '2^53 boundary': identity.boundary,
  'poison token, capped': identity.poisonCapped,
  'poison token, reset': identity.poisonReset,
  'equal token of another incarnation': identity.equalIncarnation,
  'greater token of another incarnation': identity.greaterIncarnation,
  'another issuer': (store, { otherIssuers }) => identity.anotherIssuer(store, otherIssuers),
  'another issuer, allowed': identity.issuerAllowed,
  'write without a lease': identity.withoutLease,
  'two holders racing': (store, { rounds, seed }) => race(store, rounds, seed),
};

/**
 * Returns all cases for a guard in the order of {@link CASE_NAMES}, including the skipped ones. Throws a TypeError if
 * `subject.skips` names an unknown case or has a blank reason, or if an option is out of range.
 */
export function conformanceCases(subject: GuardSubject, options: ConformanceOptions = {}): readonly ConformanceCase[] {
  const { rounds = 1_000, seed = 1, limitMs = 120_000, otherIssuers } = options;
  const skips: Readonly<Record<string, string | undefined>> = subject.skips ?? {};
  const problems = Object.entries(skips).flatMap(([name, reason]) => {
    if (!(name in RUNS)) return [`skips ${name}, which is not a known case`];
    return reason?.trim() === '' ? [`skips ${name} without a reason`] : [];
  });
  if (!Number.isSafeInteger(rounds) || rounds < 1) problems.push(`rounds must be a positive integer, not ${rounds}`);
  if (!Number.isSafeInteger(seed)) problems.push(`seed must be an integer, not ${seed}`);
  if (!Number.isSafeInteger(limitMs) || limitMs < 1 || limitMs > 2 ** 31 - 1)
    problems.push(`limitMs must be an integer from 1 to 2^31 - 1, not ${limitMs}`);
  if (problems.length > 0) throw new TypeError(`conformance of ${subject.name}: ${problems.join('; ')}`);

  const hung = (): Error =>
    new Error(`timed out after ${limitMs} ms: the guard or its store hangs, or retries forever`);

  return CASE_NAMES.map((name): ConformanceCase => {
    const skipped = skips[name];
    const title = `conformance of ${subject.name}, ${name}`;
    return {
      name,
      skipped,
      run: async () => {
        if (skipped !== undefined) throw new Error(`${title}: skipped, because ${skipped}`);
        const store = await subject.create();
        try {
          await withTimeout(RUNS[name](store, { rounds, seed, otherIssuers }), limitMs, hung);
        } catch (error) {
          throw new Error(`${title}: ${errorMessage(error)}`, { cause: error });
        } finally {
          await store.close();
        }
      },
    };
  });
}

/**
 * Runs all cases for a guard in sequence and returns their results. A failed case does not stop the run. Use this for a
 * report, or where there is no test runner. Rejects with a TypeError for the same input as {@link conformanceCases}.
 */
export async function checkConformance(
  subject: GuardSubject,
  options: ConformanceOptions = {},
): Promise<readonly ConformanceResult[]> {
  const results: ConformanceResult[] = [];
  for (const { name, skipped, run } of conformanceCases(subject, options)) {
    if (skipped !== undefined) {
      results.push({ name, status: 'skipped', reason: skipped });
      continue;
    }
    try {
      await run();
      results.push({ name, status: 'passed', reason: undefined });
    } catch (error) {
      results.push({ name, status: 'failed', reason: errorMessage(error) });
    }
  }
  return results;
}
