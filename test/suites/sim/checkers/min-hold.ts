/** Checks that a domain stays closed for the minimum hold that a client requested, and no longer. */
import type { Domain, RequestId } from '../../../../src/base/ids.js';
import { CLOCK_DRIFT } from '../../../../src/base/limits.js';
import type { Revision } from '../../../../src/base/revision.js';
import { finishedLease } from '../../../../src/core/lease/lookup.js';
import type { State } from '../../../../src/core/lease/state.js';
import type { FinishedRequest, Lease } from '../../../../src/core/lease/types.js';
import { lastIndexOf } from '../../../../src/core/raft/log.js';
import type { Leadership } from '../../../../src/core/replica/state.js';
import type { Attempt, AttemptObserver } from '../clients/attempts.js';
import type { Coverage } from '../coverage.js';
import type { Observer, Report, Step } from '../observation.js';

/** Tolerance for floating-point rounding, in milliseconds. */
const ROUNDING_MS = 0.01;

interface Grant {
  readonly requestId: RequestId;
  readonly domain: Domain;
  readonly token: Revision;
}

/** A grant with a minimum hold. */
interface Hold extends Grant {
  readonly ms: number;
  /** The true time at which the first member applied the grant, and that member's term. */
  readonly at: number;
  readonly term: number;
  live: boolean;
}

/** The state of one incarnation. */
interface IncarnationState {
  /** The highest revision that any member has applied. */
  revision: number;
  /** The hold of the latest grant of each domain or slot. */
  readonly holds: Map<Domain, Hold>;
}

/** A live lease with a minimum hold, during one leader term. The times are on the leader's clock. */
interface LedLease {
  readonly lease: Lease;
  readonly from: number;
  /** The last time at which the leader had applied its whole log. It proposed the end of the lease no earlier. */
  idleAt: number;
}

/**
 * Reports MINHOLD if:
 *
 * - a domain or slot is granted within the minimum hold of its previous grant, in true time and allowing for 1% of
 *   clock drift. Only a release or an expiry keeps the hold; every other end of the lease waives it, and so
 *   does an operator who has seen it and ends its cool-down. A restore keeps the holds of the backup's leases.
 * - the end of a lease closes its domain for longer than the rest of the hold. COOL checks that the domain then opens.
 *
 * The checker takes the length of a hold from the client's call, and never reads the time that the leader measured.
 */
export class MinHoldChecker implements Observer, AttemptObserver {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #requested = new Map<RequestId, number>();
  /** The domain of each shared request. */
  readonly #readers = new Map<RequestId, Domain>();
  readonly #incarnations = new Map<string, IncarnationState>();
  readonly #led = new WeakMap<Leadership, Map<Domain, LedLease>>();
  readonly #allHolds: Hold[] = [];
  /** The holds with which the next incarnation begins. */
  #restored: readonly Hold[] = [];

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  /** Announces a new incarnation, which is restored from a backup with these live leases. */
  restoring(leases: readonly Lease[]): void {
    this.#restored = this.#allHolds.filter((hold) =>
      leases.some(({ requestId, token }) => requestId === hold.requestId && token === hold.token),
    );
  }

  sent({ call }: Attempt): void {
    if (call.type === 'acquire' && call.minHoldMs !== undefined) this.#requested.set(call.requestId, call.minHoldMs);
    if (call.type === 'acquire' && call.shared) this.#readers.set(call.requestId, call.domain);
    if (call.type !== 'forceRelease' || !call.coolDown) return;
    for (const { holds } of this.#incarnations.values())
      if ((holds.get(call.domain)?.token ?? Infinity) < call.token) holds.delete(call.domain);
  }

  replied(): void {
    // The members' states show every grant, including those that reach no client.
  }

  started(): void {
    // A process starts from entries that were applied before.
  }

  ended(): void {
    // Holds outlive processes.
  }

  stepped(step: Step): void {
    const { genesis } = step.process;
    const { lease: state } = step.context;
    let known = this.#incarnations.get(genesis.incarnation);
    if (known === undefined) {
      const holds = new Map(this.#restored.map((hold) => [hold.domain, { ...hold, live: false }]));
      known = { revision: genesis.numbering.base, holds };
      this.#incarnations.set(genesis.incarnation, known);
    }
    const before = known.revision;
    known.revision = Math.max(before, state.revision);
    if (this.#requested.size === 0) return;
    if (state.revision > before) {
      for (const hold of known.holds.values()) this.#checkEnd(known, hold, step);
      for (const grant of grantsAfter(state, before)) this.#granted(known, grant, step);
    }
    this.#checkLength(step);
  }

  #granted(known: IncarnationState, { requestId, domain: place, token }: Grant, step: Step): void {
    const domain = this.#readers.get(requestId) ?? place;
    const { at, context } = step;
    const previous = known.holds.get(domain);
    if (previous !== undefined) {
      known.holds.delete(domain);
      this.#coverage.count('granted after a minimum hold');
      const passedMs = at - previous.at;
      if (passedMs < previous.ms / (1 + CLOCK_DRIFT) - ROUNDING_MS) {
        const hold = `token ${previous.token}, which has a minimum hold of ${previous.ms} ms`;
        this.#violation(at, `${domain} is granted ${passedMs.toFixed(2)} ms after ${hold}`);
      }
    }
    const ms = this.#requested.get(requestId);
    if (ms === undefined) return;
    const hold = { requestId, domain, token, ms, at, term: context.raft.hard.term, live: true };
    known.holds.set(domain, hold);
    this.#allHolds.push(hold);
    this.#checkEnd(known, hold, step);
  }

  /** Notes the end of a hold's lease, and drops the hold if that end waives it. */
  #checkEnd({ holds }: IncarnationState, hold: Hold, { at, context: { lease: state, raft } }: Step): void {
    if (!hold.live || state.leases.get(hold.domain)?.token === hold.token) return;
    hold.live = false;
    // A tiny table of finished requests can evict the reason within one step. Such a hold is not checked.
    const ended = finishedLease(state, hold);
    if (ended === undefined || !keepsHold(ended)) {
      if (ended !== undefined) this.#coverage.count('minimum hold waived');
      holds.delete(hold.domain);
    } else if (at < hold.at + hold.ms) {
      this.#coverage.count(`minimum hold outlasts ${ended.reason === 'released' ? 'a release' : 'an expiry'}`);
      if (raft.hard.term > hold.term) this.#coverage.count('minimum hold ended under a later leader');
    }
  }

  /** A leader must count at least the time for which it has seen a lease in its own term. */
  #checkLength({ at, time, context }: Step): void {
    const { leadership, lease: state, raft, applied } = context;
    if (leadership?.ready === undefined) return;
    const led = this.#led.get(leadership) ?? new Map<Domain, LedLease>();
    this.#led.set(leadership, led);
    for (const [domain, { lease, from, idleAt }] of led) {
      if (state.leases.get(domain)?.token === lease.token) continue;
      led.delete(domain);
      const ended = finishedLease(state, lease);
      const closed = state.coolDowns.get(domain);
      if (ended === undefined || closed?.since !== ended.finishedAt) continue;
      const leftMs = (this.#requested.get(lease.requestId) ?? 0) - Math.floor(idleAt - from);
      const allowedMs = Math.max(0, keepsHold(ended) ? leftMs : 0, ended.reason === 'expired' ? lease.coolDownMs : 0);
      if (closed.ms > allowedMs)
        this.#violation(at, `${domain} is closed for ${closed.ms} ms, although at most ${allowedMs} ms are due`);
    }
    for (const lease of state.leases.values()) {
      if (!this.#requested.has(lease.requestId)) continue;
      const known = led.get(lease.domain);
      if (known === undefined) led.set(lease.domain, { lease, from: time.nowMs, idleAt: time.nowMs });
      else if (lastIndexOf(raft.log) === applied) known.idleAt = time.nowMs;
    }
  }

  #violation(at: number, text: string): void {
    this.#report({ code: 'MINHOLD', text: `${at.toFixed(2)}: ${text}` });
  }
}

function keepsHold({ reason }: FinishedRequest): boolean {
  return reason === 'released' || reason === 'expired';
}

/** Returns the grants after `revision` in token order, including those whose leases have already ended. */
function grantsAfter({ leases, requests }: State, revision: number): Grant[] {
  return [...leases.values(), ...requests.finished.slice(0)]
    .flatMap(({ requestId, domain, token }) =>
      token !== undefined && token > revision ? [{ requestId, domain, token }] : [],
    )
    .sort((left, right) => left.token - right.token);
}
