/** Supplies long series of a policy's events, from which `record.ts` cuts the traces. */
import { type CallLimits, ConnectionPolicy } from '../../../../src/client/rpc/connection-policy.js';
import { seedsOf } from '../../../suites/sim/profiles/draw.js';
import { pick, stream } from '../../../suites/sim/random.js';
import { runSeed } from '../../../suites/sim/run.js';
import type { Event } from './trace.js';

/** The events of one client. */
export interface Series {
  readonly source: string;
  readonly endpoints: number;
  readonly events: Event[];
}

/** The number of seeds for each profile or scenario of the simulator. */
const SEEDS = {
  'idle fleet, leader killed': 1,
  'idle fleet, leader paused': 1,
  'idle fleet, rolling restart': 1,
  'idle fleet, calls time out': 1,
  'overloaded fleet': 1,
  general: 30,
};

type Given = Readonly<Record<string, string | number | boolean>>;

function eventOf(nowMs: number, name: string, given: Given): Event {
  const fields = Object.entries(given).map(([key, value]) => [
    key,
    String(typeof value === 'number' ? Math.round(value) : value),
  ]);
  return { nowMs: Math.round(nowMs), name, fields: Object.fromEntries(fields) as Event['fields'] };
}

/** Runs the simulator's fleets and outages, and records the events of each client. */
export async function simulated(): Promise<Series[]> {
  const all: Series[] = [];
  let source = '';
  const byPolicy = new WeakMap<object, Event[]>();
  recordEvents((policy, event) => {
    const events = byPolicy.get(policy) ?? [];
    if (events.length === 0) all.push({ source, endpoints: 0, events });
    byPolicy.set(policy, events);
    // Some events have no time of their own.
    events.push(Number.isNaN(event.nowMs) ? { ...event, nowMs: events.at(-1)?.nowMs ?? 0 } : event);
  });
  for (const [name, count] of Object.entries(SEEDS)) {
    source = name === 'general' ? 'random outages' : name;
    for (const seed of seedsOf(name, 1, count)) await runSeed(seed);
  }
  const countEndpoints = ({ events }: Series): number =>
    Math.max(...new Set(events.map(({ fields }) => Number(fields['at'] ?? 0)))) + 1;
  return all.map((series) => ({ ...series, endpoints: countEndpoints(series) }));
}

/** Makes every policy report the events that it gets from its transport. */
function recordEvents(report: (policy: object, event: Event) => void): void {
  const callIds = new WeakMap<object, number>();
  let calls = 0;
  let depth = 0;
  const record = <Name extends keyof ConnectionPolicy>(
    name: Name,
    describe: (
      result: ReturnType<ConnectionPolicy[Name]>,
      ...given: Parameters<ConnectionPolicy[Name]>
    ) => [number, Given],
  ): void => {
    const original = ConnectionPolicy.prototype[name];
    function recording(this: object, ...given: Parameters<ConnectionPolicy[Name]>): unknown {
      depth++;
      const result = Reflect.apply(original, this, given) as ReturnType<ConnectionPolicy[Name]>;
      // One event may cause another inside the policy.
      if (--depth > 0) return result;
      const [nowMs, fields] = describe(result, ...given);
      report(this, eventOf(nowMs, name.replace(/Ms$/, ''), fields));
      return result;
    }
    Object.assign(ConnectionPolicy.prototype, { [name]: recording });
  };
  record('heard', (_, at, { node, leader, paceMs }) => [NaN, { at, node, leader, pace: paceMs }]);
  record('choose', (_, nowMs, { isRenewal }) => [nowMs, { renewal: isRenewal }]);
  record('succeeded', (_, at) => [NaN, { at }]);
  record('failed', (_, nowMs, at, reason) => [nowMs, { at, reason }]);
  record('overdueAfterMs', (_, { usualMs, ttlMs }) => [NaN, { usual: usualMs, ttl: ttlMs }]);
  record('responded', (_, nowMs, at, { sentAtMs, isRenewal }, code) => [
    nowMs,
    { at, sent: sentAtMs, renewal: isRenewal, code },
  ]);
  for (const name of ['timedOut', 'stalled'] as const)
    record(name, (_, nowMs, at, { sentAtMs, isRenewal }) => [nowMs, { at, sent: sentAtMs, renewal: isRenewal }]);
  record('overdue', (_, nowMs, at, sent) => [nowMs, { at, sent }]);
  record('renewing', (_, nowMs, at, { isConnecting }) => [nowMs, { at, connecting: isConnecting }]);
  record('broke', (_, nowMs, at) => [nowMs, { at }]);
  for (const name of ['beganWaiting', 'endedWaiting'] as const) record(name, (_, at) => [NaN, { at }]);
  record('tick', () => [NaN, {}]);
  record('checked', (_, at, leader) => [NaN, { at, leader }]);
  record('startCall', (call, nowMs, limits) => {
    callIds.set(call, ++calls);
    return [nowMs, { call: calls, ...limitFields(limits) }];
  });
  record('nextAttempt', (_, nowMs, call) => [nowMs, { call: callIds.get(call) ?? 0 }]);
  record('retry', (_, nowMs, call, { reason, delayMs }) => [
    nowMs,
    { call: callIds.get(call) ?? 0, reason, delay: delayMs },
  ]);
}

function limitFields({ timeoutMs, attemptMs, pollMs, slackMs }: CallLimits): Given {
  return { timeout: timeoutMs, attempt: attemptMs, poll: pollMs, slack: slackMs };
}

const CODES = [
  ...['NO_LEADER', 'NOT_FORMED', 'NODE_BEHIND', 'TOO_MANY_HELD_CALLS', 'KEYS_UNAVAILABLE', 'LEADER_CHANGED'],
  ...['SHUTTING_DOWN', 'UNAUTHENTICATED', 'PERMISSION_DENIED', 'TIMED_OUT', 'OVERLOADED'],
];
const DRAWN = { series: 600, events: 200 };

/** Draws events at random. The simulator has no idle connections that close, no credentials, and no second cluster. */
export function drawn(): Series[] {
  const random = stream(1, 'policy events');
  const any = <T>(...choices: T[]): T => pick(random, choices);
  return Array.from({ length: DRAWN.series }, () => {
    const endpoints = any(1, 2, 3, 3);
    const paces = any([0], [0, 500], [2_000], [0, 2_000]);
    const stepsMs = any([0, 100, 500], [0, 500, 1_000, 4_000], [0, 1_000, 8_000, 30_000]);
    // A series has only some kinds of event, so that the others do not reset each rule.
    const omitted = Array.from({ length: 40 }, () => any(true, false));
    let nowMs = 30_000;
    const next = (): Event[] => {
      nowMs += any(...stepsMs);
      const at = any(0, 0, 1, 2) % endpoints;
      const attempt = { at, sent: nowMs - any(0, 500, 1_000, 8_000), renewal: any(true, false) };
      const kinds: [string, Given][] = [
        ['heard', { at, node: `n${at + 1}`, leader: any('', 'n1', 'n2', 'n3'), pace: any(...paces) }],
        ['failed', { at, reason: any('NO_RESPONSE', 'WRONG_CLUSTER', any(...CODES), any(...CODES)) }],
        ['responded', { ...attempt, code: any('', any(...CODES)) }],
        ['timedOut', attempt],
        ['stalled', attempt],
        ['overdue', { at, sent: attempt.sent }],
        ['renewing', { at, connecting: any(true, false) }],
        ['choose', { renewal: attempt.renewal }],
        ['overdueAfter', any({ usual: 400, ttl: 1_000 }, { usual: 2_000, ttl: 15_000 }, { usual: 2_000, ttl: 60_000 })],
        ['checked', { at, leader: any('', 'n1', 'n2') }],
        ['startCall', { timeout: any(0, 3_000, 30_000), attempt: 1_000, poll: any(0, 4_000), slack: any(0, 6_000) }],
        ['retry', { reason: any('NO_RESPONSE', 'SHUTTING_DOWN', 'NO_LEADER'), delay: any(0, 400) }],
        ...['succeeded', 'broke', 'disconnected', 'dismissed', 'beganWaiting', 'endedWaiting'].map(
          (name): [string, Given] => [name, { at }],
        ),
        ...['tick', 'tick', 'tick', 'nextAttempt', 'spread', 'chooseFollower'].map((name): [string, Given] => [
          name,
          {},
        ]),
      ];
      const kind = any(...kinds.keys());
      const [name, given] = kinds[kind] ?? [];
      return name === undefined || omitted[kind] === true ? [] : [eventOf(nowMs, name, given ?? {})];
    };
    return { source: 'drawn at random', endpoints, events: Array.from({ length: DRAWN.events }, next).flat() };
  });
}
