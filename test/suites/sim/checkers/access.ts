/** Checks that a revoked bearer token stays revoked, and that a change of the rules denies nobody else. */
import { isDenial } from '../../../../src/base/errors.js';
import type { AccessRules } from '../../../../src/base/generated/internal.js';
import { enforcedRules, rulesAreCurrent } from '../../../../src/core/replica/access/state.js';
import type { CallId, Principal } from '../../../../src/core/replica/types.js';
import type { Report, Step } from '../observation.js';

/** A node that is cut off may serve its own data for five maximum election timeouts, on a clock that is 1 % slow. */
const CUT_OFF_MS = 5_100;
const ROLES = { isPrefix: false, operator: true, backup: false, holder: [], reader: [] };

/** The principal of all ordinary clients. Every version of the file lists it. */
export const EVERYONE: Principal = { name: 'CN=everyone', authenticated: true };

/** Returns the caller with the bearer token of one version of the file. All versions have the same principal. */
export function bearerOf(version: number): Principal {
  return { name: 'token:app', authenticated: true, credential: `sha256:${version}` };
}

/** Returns a file that lists the bearer token of `version`, and no other. */
export function fileOf(version: number): AccessRules {
  const { name, credential = '' } = bearerOf(version);
  const entries = [EVERYONE.name, name].map((each) => ({ name: each, ...ROLES }));
  return { digest: String(version), entries, tokens: [{ hash: credential, principal: name }], issuers: [] };
}

/** Reports ACCESS. The operator only ever raises the version of the file, and the voters are three. */
export class AccessChecker {
  /** The highest version that the operator has given to a majority. */
  wanted = 0;
  /** The true time at which a majority had applied a version above the index. */
  readonly revokedAt: number[] = [];
  readonly #report: Report;
  /** The version that each node has applied. */
  readonly #applied = new Map<string, number>();
  /** The true time of each process's first step. */
  readonly #startedAt = new Map<number, number>();
  /** The calls that no node may serve, by process and id. */
  readonly #forbidden = new Set<`${number} ${CallId}`>();

  constructor(report: Report) {
    this.#report = report;
  }

  stepped(step: Step): void {
    this.#checkCalls(step);
    this.#checkOwnReads(step);
    const { process, context, at } = step;
    const version = Number(context.lease.access?.rules.digest ?? -1);
    if (version > this.wanted) this.#fail(step, `has adopted version ${version}, which no majority has`);
    this.#applied.set(process.member.node, version);
    const [, ofMajority = -1] = [...this.#applied.values()].sort((left, right) => right - left);
    while (this.revokedAt.length < ofMajority) this.revokedAt.push(at);
  }

  #checkCalls(step: Step): void {
    const { process, events, effects } = step;
    for (const event of events) {
      if (event.type !== 'call') continue;
      const version = Number(event.principal.credential?.split(':')[1]);
      if (version < this.revokedAt.length) this.#forbidden.add(`${process.run} ${event.id}`);
    }
    for (const effect of effects) {
      if (effect.type !== 'answer') continue;
      const { id, result } = effect;
      if (this.#forbidden.delete(`${process.run} ${id}`) && result.type === 'answer')
        this.#fail(step, 'has served a call with a revoked bearer token');
      if (result.type === 'failure' && isDenial(result.failure.reason))
        this.#fail(step, `has denied a call for good: ${result.failure.message}`);
    }
  }

  /** The admission layer serves a local read if the node's rules allow it and count as current. */
  #checkOwnReads(step: Step): void {
    const { process, context, time, at } = step;
    const startedAt = this.#startedAt.get(process.run) ?? at;
    this.#startedAt.set(process.run, startedAt);
    if (!rulesAreCurrent(context.access, context.options, time.nowMs)) return;
    const revokedAt = this.revokedAt[Number(enforcedRules(context.access)?.stored.digest)] ?? Infinity;
    if (startedAt > revokedAt || at > revokedAt + CUT_OFF_MS)
      this.#fail(step, `relies on rules that were revoked ${Math.round(at - revokedAt)} ms ago`);
  }

  #fail({ process }: Step, text: string): void {
    this.#report({ code: 'ACCESS', text: `${process.member.node} ${text}` });
  }
}
