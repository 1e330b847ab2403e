import type { Call, MemberChange, MemberView } from '../../../../src/base/api.js';
import { ERRORS } from '../../../../src/base/errors.js';
import type { NodeId } from '../../../../src/base/ids.js';
import { nextInt, type Random } from '../../../../src/base/random.js';
import type { Channel, Reply } from '../../../../src/client/rpc/channel.js';
import type { Claim } from '../checkers/holds.js';
import { chance, pick, skewed, weighted } from '../random.js';
import { openDirectChannel } from './channel.js';
import type { ClientPorts, SimClient } from './client-ports.js';
import { ClientProcess } from './process.js';

/** The range of call timeouts, in milliseconds. A leader holds a membership call for up to one second. */
const TIMEOUT_MS = [50, 4_000] as const;
/** The operator abandons a change after this many calls. */
const MAX_CALLS = 12;

/**
 * An operator that changes the membership continually. It reads the status of a random node, which may be stale, and
 * sends a change to a random node. Most changes fit that status, and some are deliberately invalid. An unfinished
 * change is retried, usually at another node, but is occasionally abandoned.
 */
export class MembersOperator implements SimClient {
  readonly leaked = 0;
  readonly #ports: ClientPorts;
  readonly #everyMs: number;
  readonly #random: Random;
  readonly #process: ClientProcess;
  readonly #channels = new Map<NodeId, Channel>();
  #open = 0;
  #frozenUntil = 0;
  #stopped = false;
  #nodeToAdmit: NodeId | undefined;

  /** The operator starts a change about every `everyMs`. */
  constructor(ports: ClientPorts, everyMs: number) {
    this.#ports = ports;
    this.#everyMs = everyMs;
    this.#random = ports.runtime.random;
    this.#process = new ClientProcess(ports.machine, ports.runtime.scheduler, ports.streams('timers'));
  }

  /** True when the operator has no call in flight. */
  get idle(): boolean {
    return this.#open === 0;
  }

  start(): void {
    this.#later(() => {
      if (this.#mayCall && this.#open < 2) this.#startChange();
      this.start();
    });
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Sends no calls for `ms` of true time. */
  freeze(ms: number): void {
    this.#frozenUntil = this.#ports.runtime.scheduler.now + ms;
  }

  /** Adds and promotes `node` before any other change. */
  admit(node: NodeId): void {
    this.#nodeToAdmit = node;
  }

  claims(): readonly Claim[] {
    return [];
  }

  halt(why: 'stopped' | 'asleep'): void {
    this.#process.halt(why);
  }

  resume(why: 'stopped' | 'asleep'): void {
    this.#process.resume(why);
  }

  get #mayCall(): boolean {
    const { now } = this.#ports.runtime.scheduler;
    return !this.#stopped && this.#process.running && now >= this.#frozenUntil;
  }

  #later(act: () => void): void {
    this.#ports.runtime.scheduler.after(skewed(this.#random, this.#everyMs / 2, 2 * this.#everyMs), () => {
      if (!this.#stopped) act();
    });
  }

  #startChange(): void {
    this.#send({ type: 'getStatus' }, (reply) => {
      if (reply.type !== 'answer' || reply.answer.type !== 'getStatus' || !this.#mayCall) return;
      const { members } = reply.answer;
      this.#request(this.#admission(members) ?? this.#change(members), MAX_CALLS);
    });
  }

  /** Sends a change until it is done, fails permanently or is abandoned, but at most `calls` times. */
  #request(change: MemberChange, calls: number): void {
    // Only address changes are forced, because they cannot cost the cluster its quorum.
    const force = change.type === 'setAddress' && chance(this.#random, 200);
    this.#send({ type: 'changeMembers', change, force }, (reply) => {
      const { coverage } = this.#ports.runtime;
      if (reply.type === 'answer' && reply.answer.type === 'changeMembers' && reply.answer.done) {
        coverage.count(`member ${change.type} done`);
        return;
      }
      if (reply.type === 'failure' && !ERRORS[reply.failure.reason].retryable) return;
      if (calls <= 1 || chance(this.#random, 80)) return;
      this.#later(() => {
        if (!this.#mayCall) return;
        coverage.count('change of members asked for again');
        this.#request(change, calls - 1);
      });
    });
  }

  #admission(members: readonly MemberView[]): MemberChange | undefined {
    const known = members.find(({ node }) => node === this.#nodeToAdmit);
    if (known?.voter === true) this.#nodeToAdmit = undefined;
    const node = this.#nodeToAdmit;
    if (node === undefined) return undefined;
    return known === undefined ? { type: 'add', node, peerAddress: `${node}:7201` } : { type: 'promote', node };
  }

  /** Draws a change for a random node. The weights favour changes that are valid for `members`. */
  #change(members: readonly MemberView[]): MemberChange {
    const random = this.#random;
    const { node, listening } = pick(random, this.#ports.servers());
    const known = members.filter((member) => member.node === node);
    const votes = known.some(({ voter }) => voter);
    const type =
      known.length === 0
        ? weighted(random, [
            ['add', 20],
            ['replace', 1],
            ['promote', 1],
            ['remove', 1],
          ] as const)
        : !listening || known.length > 1
          ? weighted(random, [
              ['replace', 14],
              ['remove', 3],
              ['promote', 1],
            ] as const)
          : votes
            ? weighted(random, [
                ['remove', 8],
                ['setAddress', 4],
                ['replace', 4],
                ['promote', 1],
                ['add', 1],
              ] as const)
            : weighted(random, [
                ['promote', 16],
                ['remove', 2],
                ['setAddress', 1],
                ['replace', 1],
              ] as const);
    const peerAddress = `${node}:${nextInt(random, 7_201, 7_204)}`;
    switch (type) {
      case 'add':
      case 'setAddress':
        return { type, node, peerAddress };
      case 'replace':
        return { type, node, peerAddress: chance(random, 300) ? peerAddress : undefined };
      case 'promote':
      case 'remove':
        return { type, node };
    }
  }

  #send(call: Call, done: (reply: Reply) => void): void {
    const { node } = pick(this.#random, this.#ports.servers());
    this.#open++;
    this.#channel(node).send(call, skewed(this.#random, ...TIMEOUT_MS), (reply) => {
      this.#open--;
      done(reply);
    });
  }

  #channel(node: NodeId): Channel {
    const known = this.#channels.get(node);
    if (known !== undefined) return known;
    const { name } = this.#ports;
    const ports = { ...this.#ports, process: this.#process, processName: name };
    const channel = openDirectChannel(ports, node);
    this.#channels.set(node, channel);
    return channel;
  }
}
