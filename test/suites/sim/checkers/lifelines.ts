/** Checks the evidence for each Expire that ends a lease after its crash grace (docs/internals/lifelines.md). */
import type { LifelineCall } from '../../../../src/base/lifeline.js';
import type { Lease } from '../../../../src/core/lease/types.js';
import type { Effect, Event, Principal } from '../../../../src/core/replica/types.js';
import type { Coverage } from '../coverage.js';
import type { Observer, Process, Report, Step } from '../observation.js';

/** Tolerance for floating-point rounding, in milliseconds. */
const ROUNDING_MS = 0.01;
/** The part of a longer grace that needs a witness, once a successor has come that cannot wait. */
const HURRIED_MS = 4_000;

/** A lifeline call that is open at a process. `key` names the owner and the id. */
type OpenCall = LifelineCall & { readonly key: string };

/** The reported close of one stream. Times are on the leader's clock. */
interface Close {
  readonly call: OpenCall;
  readonly reportedAt: number;
  witnessedFrom: number | undefined;
  longestWitnessedMs: number;
}

/** What a leader has been told in one term. */
interface Evidence {
  readonly closes: Map<string, Close>;
  /** The highest number whose opening it has confirmed, by key. */
  readonly highest: Map<string, number>;
}

/**
 * Reads only the calls and the log entries of a leader, and none of its lifeline records. It reports:
 *
 * - EARLY: a marked Expire names a lease without the option, or one whose owner's side has not broken a stream that was
 *   reported in this term.
 * - GRACE: the leader knew a higher number, or no other lifeline of the route was open for a whole grace since then.
 *   A grace of over 4 s, which only a scheduled job has, must have passed and needs that witness for 4 s.
 */
export class LifelineChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  readonly #broken = new Set<string>();
  /** By process, and then by the call's origin and id. */
  readonly #open = new Map<number, Map<string, OpenCall>>();
  readonly #evidence = new WeakMap<object, Evidence>();

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  /** Records that the client's side has closed a stream, and that its node was not the cause. */
  broke(principal: Principal, call: LifelineCall): void {
    this.#broken.add(streamOf(keyed(principal, call)));
  }

  started({ run }: Process): void {
    this.#open.set(run, new Map());
  }

  ended({ run }: Process): void {
    this.#open.delete(run);
  }

  stepped(step: Step): void {
    const { process, events, effects, context, time } = step;
    const open = this.#open.get(process.run);
    if (open === undefined) return;
    for (const event of events) {
      if ((event.type === 'call' || event.type === 'forwarded') && event.call.type === 'lifeline')
        open.set(originOf(event), keyed(event.principal, event.call));
    }
    // The order within a step is unknown, so what speaks for a client counts only from the next step on.
    const evidence = context.leadership && this.#evidenceOf(context.leadership);
    if (evidence !== undefined) {
      trackCloses(evidence, [...open.values()], time.nowMs);
      for (const lease of markedLeases(step)) this.#check(lease, evidence, step);
    }
    if (open.size === 0) return;
    for (const effect of effects) trackResponse(effect, open, evidence);
    for (const event of events) trackCancellation(event, open);
  }

  #evidenceOf(leadership: object): Evidence {
    let evidence = this.#evidence.get(leadership);
    if (evidence === undefined) this.#evidence.set(leadership, (evidence = { closes: new Map(), highest: new Map() }));
    return evidence;
  }

  #check(lease: Lease, { closes, highest }: Evidence, { at, process, time }: Step): void {
    const { domain, token, owner, lifelineId = '', crashGraceMs } = lease;
    const fail = (code: string, why: string): void => {
      this.#report({ code, text: `${at.toFixed(2)}: ${process.member.node} expires ${domain} ${token} early ${why}` });
    };
    this.#coverage.count('lifeline evidence checked');
    const key = `${owner} ${lifelineId}`;
    const broken = [...closes.values()].filter(({ call }) => call.key === key && this.#broken.has(streamOf(call)));
    const latest = broken.filter(({ call }) => call.number >= (highest.get(key) ?? 0));
    const witnessMs = Math.min(crashGraceMs ?? Infinity, HURRIED_MS);
    if (crashGraceMs === undefined) fail('EARLY', 'although it has no crash grace');
    else if (broken.length === 0) fail('EARLY', "without the report of a close from its holder's side");
    else if (latest.length === 0) fail('GRACE', 'although it knows a later stream');
    else if (latest.every(({ reportedAt }) => time.nowMs - reportedAt < crashGraceMs - ROUNDING_MS))
      fail('GRACE', `within ${crashGraceMs} ms of the report`);
    else if (latest.every(({ longestWitnessedMs }) => longestWitnessedMs < witnessMs - ROUNDING_MS))
      fail('GRACE', `without a witness for ${witnessMs} ms in a row`);
  }
}

function trackCloses({ closes }: Evidence, open: readonly OpenCall[], nowMs: number): void {
  for (const call of open) {
    if (call.step === 'closed' && !closes.has(streamOf(call)))
      closes.set(streamOf(call), { call, reportedAt: nowMs, witnessedFrom: undefined, longestWitnessedMs: 0 });
  }
  for (const close of closes.values()) {
    const { key, route } = close.call;
    const witnessed = open.some((other) => other.step === 'witness' && other.route === route && other.key !== key);
    close.witnessedFrom = witnessed ? (close.witnessedFrom ?? nowMs) : undefined;
    close.longestWitnessedMs = Math.max(close.longestWitnessedMs, nowMs - (close.witnessedFrom ?? nowMs));
  }
}

function trackResponse(effect: Effect, open: Map<string, OpenCall>, evidence: Evidence | undefined): void {
  if (effect.type !== 'answer' && effect.type !== 'forwardResult') return;
  const origin = originOf(effect.type === 'answer' ? effect : { from: effect.to, id: effect.id });
  const call = open.get(origin);
  open.delete(origin);
  if (call?.step === 'opened' && effect.result.type === 'answer')
    evidence?.highest.set(call.key, Math.max(call.number, evidence.highest.get(call.key) ?? 0));
}

function trackCancellation(event: Event, open: Map<string, OpenCall>): void {
  if (event.type === 'cancel' || event.type === 'forwardCancelled') open.delete(originOf(event));
  if (event.type !== 'forwarderLost') return;
  for (const origin of open.keys()) if (origin.startsWith(`${event.node} `)) open.delete(origin);
}

/** Yields the live leases for which a leader writes a marked Expire in this step. */
function* markedLeases({ effects, context }: Step): Iterable<Lease> {
  for (const effect of effects) {
    if (effect.type !== 'persist') continue;
    for (const { kind, payload, term } of effect.write.entries) {
      if (kind !== 'command' || term !== context.leadership?.term) continue;
      const command = context.codec.decode(payload);
      if (command.type !== 'expire' || command.crashed !== true) continue;
      for (const { domain, token } of command.leases) {
        const lease = context.lease.leases.get(domain);
        if (lease?.token === token) yield lease;
      }
    }
  }
}

function keyed({ name, authenticated }: Principal, call: LifelineCall): OpenCall {
  return { ...call, key: `${authenticated ? name : ''} ${call.id}` };
}

function streamOf({ key, number }: OpenCall): string {
  return `${key} ${number}`;
}

function originOf({ from = '', id }: { readonly from?: string; readonly id: number }): string {
  return `${from} ${id}`;
}
