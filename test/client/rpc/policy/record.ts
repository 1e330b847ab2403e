/**
 * `npm run fix -- policy` rewrites the traces of the connection policy. It keeps their events, takes the actions from the
 * TypeScript policy, and adds a short trace for each mutant that fails none.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { ConnectionPolicy } from '../../../../src/client/rpc/connection-policy.js';
import { EQUIVALENT, type PolicyMutant, policyMutants } from './mutants.js';
import { drawn, type Series, simulated } from './sources.js';
import { type Event, firstDifference, formatTrace, readTraces, replay, type Trace, TRACES_FILE } from './trace.js';

/** The traits of TypeScript, and those of the other clients with two values of the random numbers. */
const SETUPS = [{ redials: 'true', random: '0.5' }, { random: '0' }, { random: '0.75' }];
/** The shortest of this many traces that fail a mutant is kept. */
const CANDIDATES = 12;

/** A trace with the actions of the unchanged policy. */
type Judged = Trace & { readonly actions: readonly string[] };

export async function main(_args: readonly string[], say: (line: string) => void): Promise<number> {
  const mutants = (await policyMutants()).filter(({ name }) => !EQUIVALENT.includes(name));
  const traces = readTraces().map(judged);
  const isKilled = (mutant: PolicyMutant): boolean => traces.some((trace) => kills(trace, mutant));
  for (const source of [simulated, drawn]) {
    if (mutants.every(isKilled)) break;
    const long = (await source()).flatMap(variantsOf);
    for (const mutant of mutants) if (!isKilled(mutant)) traces.push(...shortestTrace(long, mutant));
  }
  const survivors = mutants.filter((mutant) => !isKilled(mutant));
  const [header = ''] = readFileSync(TRACES_FILE, 'utf8').split('\n\n');
  const blocks = withoutRedundant(traces, mutants).map((trace) => formatTrace(trace, trace.actions));
  writeFileSync(TRACES_FILE, `${[header.trim(), ...blocks].join('\n\n')}\n`);
  say(`${blocks.length} traces fail ${mutants.length - survivors.length} of ${mutants.length} mutants.`);
  for (const { name } of survivors) say(`Write a trace for this mutant, or list it in EQUIVALENT: ${name}`);
  return survivors.length === 0 ? 0 : 1;
}

function variantsOf({ source, endpoints, events }: Series): Judged[] {
  return SETUPS.map((setup) => judged({ title: source, setup: { endpoints: String(endpoints), ...setup }, events }));
}

/** Drops the events that no transport could report, such as the end of a check that has not begun. */
function judged(trace: Trace): Judged {
  const events: Event[] = [];
  const actions: string[] = [];
  const open = new Map<string, number>();
  const add = (key: string, count: number): boolean => {
    const total = (open.get(key) ?? 0) + count;
    if (total >= 0) open.set(key, total);
    return total >= 0;
  };
  const isPossible = ({ name, fields: { at, call } }: Event): boolean => {
    if (name === 'beganWaiting' || name === 'endedWaiting') return add(`wait ${at}`, name === 'beganWaiting' ? 1 : -1);
    if (name === 'checked') return add(`check ${at}`, -1);
    if (name === 'tick') return add('tick', -1);
    if (name === 'startCall') open.set(`start ${call}`, 1).set(`attempt ${call}`, 0);
    if (name === 'nextAttempt') return add(`start ${call}`, -1);
    return name !== 'retry' || add(`attempt ${call}`, -1);
  };
  // The replay reads each event only once it is asked for that event's action.
  const running = replay(ConnectionPolicy, { ...trace, events });
  for (const event of trace.events) {
    if (!isPossible(event)) continue;
    events.push(event);
    const action = String(running.next().value);
    actions.push(action);
    const { name, fields } = event;
    if (name === 'tick') for (const [, at] of action.matchAll(/(\d+):/g)) add(`check ${at}`, 1);
    if (name === 'tick' ? action !== 'stop' : name !== 'dismissed' && action === 'true') add('tick', 1);
    if (name === 'nextAttempt' && action !== 'none') add(`attempt ${fields['call']}`, 1);
    if (name === 'retry' && action !== 'none') add(`start ${fields['call']}`, 1);
  }
  return { ...trace, events, actions };
}

function kills(trace: Judged, { Policy }: PolicyMutant): boolean {
  return firstDifference(Policy, trace, trace.actions) >= 0;
}

function shortestTrace(long: readonly Judged[], mutant: PolicyMutant): Judged[] {
  const found: Judged[] = [];
  for (const trace of long) {
    const last = firstDifference(mutant.Policy, trace, trace.actions);
    if (last >= 0) found.push(reduced(judged({ ...trace, events: trace.events.slice(0, last + 1) }), mutant));
    if (found.length === CANDIDATES) break;
  }
  found.sort((one, other) => one.events.length - other.events.length);
  return found.slice(0, 1).map((trace) => judged({ ...fromZero(trace), title: `${mutant.name} (${trace.title})` }));
}

/** Removes ever shorter runs of events, for as long as the trace still fails the mutant. */
function reduced(trace: Judged, mutant: PolicyMutant): Judged {
  let best = trace;
  for (let size = Math.ceil(best.events.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = best.events.length - size; at >= 0; at -= size) {
      const shorter = judged({ ...best, events: best.events.filter((_, index) => index < at || index >= at + size) });
      if (kills(shorter, mutant)) best = shorter;
    }
  }
  return best.events.length < trace.events.length ? reduced(best, mutant) : best;
}

/** Counts the times and the calls from 0. */
function fromZero(trace: Trace): Trace {
  const timed = trace.events.filter(({ nowMs }) => nowMs > 0);
  const startMs = Math.min(...timed.map(({ nowMs, fields }) => Number(fields['sent'] ?? nowMs)));
  const calls = [...new Set(trace.events.flatMap(({ fields }) => fields['call'] ?? []))];
  const events = trace.events.map(({ nowMs, name, fields }) => {
    const { sent, call } = fields;
    const shifted = {
      ...(sent !== undefined && { sent: String(Number(sent) - startMs) }),
      ...(call !== undefined && { call: String(calls.indexOf(call)) }),
    };
    return { nowMs: Math.max(0, nowMs - startMs), name, fields: { ...fields, ...shifted } };
  });
  return { ...trace, events };
}

/** Drops each generated trace whose mutants all fail another one. A written trace may guard a rule that no mutant lacks. */
function withoutRedundant(traces: readonly Judged[], mutants: readonly PolicyMutant[]): Judged[] {
  const killed = new Map(traces.map((trace) => [trace, mutants.filter((mutant) => kills(trace, mutant))]));
  for (const [trace, own] of killed) {
    if (trace.title.endsWith('(written by hand)')) continue;
    const others = [...killed].flatMap(([other, theirs]) => (other === trace ? [] : theirs));
    if (own.every((mutant) => others.includes(mutant))) killed.delete(trace);
  }
  return [...killed.keys()];
}
