/** Reads, replays and writes the traces of `clients/connection-policy.txt`, whose first lines give the format. */
import { readFileSync } from 'node:fs';
import type { CallState, ConnectionPolicy } from '../../../../src/client/rpc/connection-policy.js';

export const TRACES_FILE = 'clients/connection-policy.txt';

/** A missing field is 0, false or empty. */
export type Fields = Readonly<Record<string, string | undefined>>;

export interface Event {
  readonly nowMs: number;
  readonly name: string;
  readonly fields: Fields;
}

export interface Trace {
  readonly title: string;
  /** The arguments of the policy's constructor. */
  readonly setup: Fields;
  readonly events: readonly Event[];
}

/** The production class, or a mutant of it. */
export type PolicyClass = typeof ConnectionPolicy;

/** Returns each trace with the actions that the file expects. An event without an action has an empty one. */
export function readTraces(): (Trace & { readonly actions: string[] })[] {
  const [, ...blocks] = readFileSync(TRACES_FILE, 'utf8').trim().split('\n\n');
  return blocks.map((block) => {
    const [title = '', setup = '', ...lines] = block.split('\n');
    const events = lines.map((line) => {
      const [nowMs, name = '', ...words] = line.replace(/ -> .*/, '').split(' ');
      return { nowMs: Number(nowMs), name, fields: fieldsOf(words) };
    });
    const actions = lines.map((line) => line.split(' -> ')[1] ?? '');
    return { title: title.replace('# ', ''), setup: fieldsOf(setup.split(' ').slice(2)), events, actions };
  });
}

function fieldsOf(words: readonly string[]): Fields {
  return Object.fromEntries(words.map((word) => word.split('='))) as Fields;
}

export function formatTrace({ title, setup, events }: Trace, actions: readonly string[]): string {
  const lines = [{ nowMs: 0, name: 'start', fields: setup }, ...events].map(({ nowMs, name, fields }, at) => {
    const given = Object.entries(fields).filter(
      ([key, value = '']) => key === 'at' || !['', '0', 'false'].includes(value),
    );
    const action = actions[at - 1] ?? '';
    return [nowMs, name, ...given.map((field) => field.join('=')), ...(action === '' ? [] : ['->', action])].join(' ');
  });
  return [`# ${title}`, ...lines].join('\n');
}

/** Yields the policy's action for each event. */
export function* replay(Policy: PolicyClass, { setup, events }: Trace): Generator<string> {
  const traits = { redials: setup['redials'] === 'true' };
  const policy = new Policy(Number(setup['endpoints']), traits, () => Number(setup['random'] ?? 0));
  const calls = new Map<number, CallState>();
  for (const event of events) yield String(apply(policy, calls, event));
}

function apply(policy: ConnectionPolicy, calls: Map<number, CallState>, event: Event): string | number | boolean {
  const { nowMs, name, fields } = event;
  const text = (key: string): string => fields[key] ?? '';
  const number = (key: string): number => Number(text(key));
  const at = number('at');
  const attempt = { sentAtMs: number('sent'), isRenewal: text('renewal') === 'true' };
  const call = (): CallState => {
    const started = calls.get(number('call'));
    if (started === undefined) throw new Error(`the trace has not started call ${text('call')}`);
    return started;
  };
  const list = (items: readonly unknown[]): string => items.join(',') || 'none';
  switch (name) {
    case 'heard':
      return policy.heard(at, { node: text('node'), leader: text('leader'), paceMs: number('pace') });
    case 'spread':
      return policy.spreadMs();
    case 'choose':
      return policy.choose(nowMs, attempt);
    case 'chooseFollower':
      return policy.chooseFollower(nowMs);
    case 'succeeded':
      policy.succeeded(at);
      return '';
    case 'failed':
      policy.failed(nowMs, at, text('reason'));
      return '';
    case 'overdueAfter':
      return policy.overdueAfterMs({ usualMs: number('usual'), ttlMs: number('ttl') });
    case 'responded':
      return policy.responded(nowMs, at, attempt, text('code'));
    case 'timedOut':
      return policy.timedOut(nowMs, at, attempt);
    case 'stalled':
      return policy.stalled(nowMs, at, attempt);
    case 'overdue':
      policy.overdue(nowMs, at, attempt.sentAtMs);
      return '';
    case 'renewing':
      return policy.renewing(nowMs, at, { isConnecting: text('connecting') === 'true' });
    case 'broke':
      return policy.broke(nowMs, at);
    case 'disconnected':
      policy.disconnected(at);
      return '';
    case 'dismissed':
      return policy.dismissed(nowMs, at);
    case 'beganWaiting':
      return policy.beganWaiting(at);
    case 'endedWaiting':
      policy.endedWaiting(at);
      return '';
    case 'checked':
      return list(policy.checked(at, text('leader')));
    case 'nextAttempt':
      return policy.nextAttempt(nowMs, call()) ?? 'none';
    case 'retry':
      return policy.retry(nowMs, call(), { reason: text('reason'), delayMs: number('delay') }) ?? 'none';
    case 'tick': {
      const checks = policy.tick();
      return checks === undefined ? 'stop' : list(checks.map((check) => `${check.at}:${check.quiet}`));
    }
    case 'startCall': {
      const limits = {
        timeoutMs: number('timeout'),
        attemptMs: number('attempt'),
        pollMs: number('poll'),
        slackMs: number('slack'),
      };
      calls.set(number('call'), policy.startCall(nowMs, limits));
      return '';
    }
    default:
      throw new Error(`the policy has no event ${name}`);
  }
}

/** Returns the index of the first event for which a mutant throws or takes another action, or -1. */
export function firstDifference(Mutant: PolicyClass, trace: Trace, actions: readonly string[]): number {
  let at = 0;
  try {
    for (const action of replay(Mutant, trace)) {
      if (action !== actions[at]) return at;
      at++;
    }
  } catch {
    return at;
  }
  return -1;
}
