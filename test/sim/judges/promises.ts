/**
 * What a leader's answer promises must hold whatever comes next, and not only in this run, where the leader mostly stays
 * (contracts 3 and 4). CQ: the leader has asked a majority after the call came, and heard it in that term since.
 * EARLY: whoever took over at this moment, with any part of the leader's log, would leave the holder its safe time.
 * ONCE: no copy of a call is answered that was meant for an earlier leadership, for its node passes it to the next one too.
 * HOLD: nothing is granted while holders of the history before may be within theirs.
 */
import type { Answer, Call, LeaseRef } from '../../../src/base/api.js';
import { CLOCK_DRIFT } from '../../../src/base/limits.js';
import type { Lease } from '../../../src/lease/types.js';
import type { Configuration, Member, Message } from '../../../src/raft/types.js';
import type { Context } from '../../../src/replica/state.js';
import type { CallResult } from '../../../src/replica/types.js';
import type { Observer, Process, Report, Step } from '../observation.js';
import { safeHoldMs } from './holds.js';

/** A call, and when it came to a process. */
interface Came {
  readonly call: Call;
  readonly at: number;
  /** Of all steps of the run. */
  readonly step: number;
  /** How many configurations the process had gone by. */
  readonly configurations: number;
  /** It was passed to the leader of a term that was over here. */
  readonly late: boolean;
}

/** One life of a process. */
interface Seen {
  /** By origin. */
  readonly calls: Map<string, Came>;
  /** Every one that it went by, the newest last. */
  readonly configurations: Configuration[];
  term: number;
  /** By directory: when it last spoke to a member as leader, and the last such step that it can have had an answer to. */
  readonly asked: Map<string, { readonly term: number; readonly step: number }>;
  readonly answered: Map<string, number>;
}

/** See the head of the file. */
export class Promises implements Observer {
  readonly #report: Report;
  readonly #seen = new Map<number, Seen>();
  /** By incarnation: the time of its first step. */
  readonly #begun = new Map<string, number>();
  #step = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  started({ run }: Process): void {
    this.#seen.set(run, { calls: new Map(), configurations: [], term: 0, asked: new Map(), answered: new Map() });
  }

  ended({ run }: Process): void {
    this.#seen.delete(run);
  }

  stepped(step: Step): void {
    const { process, at, events, effects, context } = step;
    const seen = this.#seen.get(process.run);
    if (seen === undefined) return;
    this.#step++;
    const { calls, configurations } = seen;
    const { incarnation } = process.genesis;
    if (configurations.length === 0 && !this.#begun.has(incarnation)) this.#begun.set(incarnation, at);
    for (const event of events) {
      if (event.type === 'call' || event.type === 'forwarded') {
        const late = event.type === 'forwarded' && event.term < seen.term;
        const came = { call: event.call, at, step: this.#step, configurations: configurations.length, late };
        calls.set(`${event.type === 'call' ? '' : event.from} ${event.id}`, came);
      } else if (event.type === 'forwardResult' && event.result.type === 'answer') calls.delete(` ${event.id}`);
      else if (event.type === 'message') noteReply(seen, event.message);
    }
    seen.term = context.raft.hard.term;
    const newest = context.raft.configurations.at(-1)?.configuration;
    if (newest !== undefined && newest !== configurations.at(-1)) configurations.push(newest);
    for (const effect of effects) {
      if (effect.type === 'answer') this.#judge(step, seen, ` ${effect.id}`, effect.result);
      else if (effect.type === 'forwardResult') this.#judge(step, seen, `${effect.to} ${effect.id}`, effect.result);
      else if (effect.type === 'send') {
        const { type, to, term } = effect.message;
        if (type === 'append' || type === 'heartbeat') seen.asked.set(to.directory, { term, step: this.#step });
      }
    }
  }

  #judge({ process, at, context }: Step, seen: Seen, origin: string, result: CallResult): void {
    const came = seen.calls.get(origin);
    seen.calls.delete(origin);
    if (came === undefined || result.type !== 'answer') return;
    const { call } = came;
    const { member, genesis } = process;
    const fault = (code: string, text: string): void => {
      this.#report({
        code,
        text: `${at.toFixed(2)}: ${member.node} answers a ${call.type} of ${came.at.toFixed(2)}, ${text}`,
      });
    };
    if (came.late) fault('ONCE', 'which a leader in between may have served');
    const held = heldBy(call, result.answer);
    if (held.length === 0 && !('freshness' in call && call.freshness === 'linearizable')) return;
    if (!this.#isConfirmed(member, seen, came)) fault('CQ', 'and no majority has answered it since');
    const opens = (this.#begun.get(genesis.incarnation) ?? 0) + genesis.holdMs / (1 + CLOCK_DRIFT);
    for (const { domain, token } of held) {
      if (at < opens) fault('HOLD', `and grants are held back until ${opens.toFixed(2)}`);
      const lease = context.lease.leases.get(domain);
      if (lease?.token !== token) continue;
      const ends = at + leastLeftMs(context, lease);
      if (ends < came.at + safeHoldMs(lease.ttlMs)) {
        fault('EARLY', `and the next leader may end ${domain} ${token} (TTL ${lease.ttlMs}) at ${ends.toFixed(2)}`);
      }
    }
  }

  /** By any configuration that the leader went by since the call came. */
  #isConfirmed(leader: Member, { configurations, answered }: Seen, came: Came): boolean {
    const heard = ({ directory }: Member): boolean =>
      directory === leader.directory || (answered.get(directory) ?? 0) >= came.step;
    const isMajority = (half: readonly Member[]): boolean =>
      half.length === 0 || 2 * half.filter(heard).length > half.length;
    return configurations
      .slice(Math.max(0, came.configurations - 1))
      .some(({ voters, outgoing }) => isMajority(voters) && isMajority(outgoing));
  }
}

function noteReply({ asked, answered }: Seen, { type, from, term }: Message): void {
  if (type !== 'appendReply' && type !== 'heartbeatReply') return;
  const question = asked.get(from.directory);
  if (question?.term === term) answered.set(from.directory, question.step);
}

/** The leases of which the answer tells its caller that it holds them. */
function heldBy(call: Call, answer: Answer): readonly LeaseRef[] {
  if (answer.type === 'acquire') return answer.outcome.type === 'granted' ? [answer.outcome.lease] : [];
  if (call.type !== 'renew' || answer.type !== 'renew') return [];
  return call.leases.filter((_, at) => answer.results[at]?.type === 'live');
}

/** The least that a new leader may find left of a lease, however much it has of the entries that are not applied yet. */
function leastLeftMs({ raft: { log }, applied, codec }: Readonly<Context>, lease: Lease): number {
  const isIt = ({ domain, token }: LeaseRef): boolean => domain === lease.domain && token === lease.token;
  let least = lease.checkpointLeftMs ?? Infinity;
  for (const { kind, term, payload } of log.entries.slice(applied - log.anchor.index)) {
    if (kind !== 'command') continue;
    const command = codec.decode(payload);
    if (command.type === 'expire' && command.term === term && command.leases.some(isIt)) return 0;
    if (command.type === 'checkpoint') least = Math.min(least, command.leases.find(isIt)?.leftMs ?? Infinity);
  }
  return least;
}
