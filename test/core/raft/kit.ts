/** Helpers that create a Raft core, feed it inputs and inspect its effects. */
import type { DirectoryId, NodeId } from '../../../src/base/ids.js';
import { encodeUtf8 } from '../../../src/base/utf8.js';
import { createRaft, type Raft, flush, step } from '../../../src/core/raft/raft.js';
import type {
  Configuration,
  Effect,
  Entry,
  Input,
  LogWrite,
  Member,
  Message,
  RaftOptions,
  Restored,
} from '../../../src/core/raft/types.js';

/** Creates a member with a one-letter node id. A different directory makes a different member. */
export function member(node: string, directory = 'd1'): Member {
  return { node: node as NodeId, directory: directory as DirectoryId };
}

export const A = member('A');
export const B = member('B');
export const C = member('C');

export function optionsFor(self: Member, more: Partial<RaftOptions> = {}): RaftOptions {
  return {
    self,
    heartbeatTicks: 2,
    electionMinTicks: 10,
    electionMaxTicks: 20,
    maxAppendBytes: 100,
    maxInflightAppends: 4,
    maxInflightBytes: 300,
    maxUncommittedBytes: 1_000,
    maxUnappliedEntries: 1_000,
    seed: 1,
    encodeConfiguration: (configuration) => encodeUtf8(JSON.stringify(configuration)),
    ...more,
  };
}

export function configurationOf(voters: readonly Member[], more: Partial<Configuration> = {}): Configuration {
  return { voters, outgoing: [], learners: [], addresses: [], ...more };
}

/** Returns the disk state of a member of a new cluster. */
export function fresh(configuration: Configuration, more: Partial<Restored> = {}): Restored {
  return {
    hard: { term: 0, vote: undefined },
    snapshot: { index: 0, term: 0, configuration, configurationIndex: 0 },
    compactionPoint: { index: 0, term: 0 },
    entries: [],
    ...more,
  };
}

export function entry(index: number, term: number, bytes = 1): Entry {
  return { index, term, kind: 'command', payload: new Uint8Array(bytes).fill(index) };
}

/** Creates consecutive entries from `first`, one for each of `terms`. */
export function entries(first: number, ...terms: number[]): Entry[] {
  return terms.map((term, at) => entry(first + at, term));
}

/** One core, with a disk that completes a write only when the test says so. */
export class Core {
  readonly raft: Raft;
  /** The effects of the last `feed`. */
  effects: Effect[] = [];
  /** The write in flight. */
  write: LogWrite | undefined;

  constructor(self: Member, restored: Restored, more: Partial<RaftOptions> = {}) {
    this.raft = createRaft(optionsFor(self, more), restored);
  }

  /** Steps through one batch of inputs and flushes the core. Returns the sent messages. */
  feed(...inputs: Input[]): readonly Message[] {
    this.effects = inputs.flatMap((input) => step(this.raft, input));
    this.effects.push(...flush(this.raft));
    for (const effect of this.effects) if (effect.type === 'persist') this.write = effect.write;
    return this.effects.flatMap((effect) => (effect.type === 'send' ? [effect.message] : []));
  }

  receive(...messages: Message[]): readonly Message[] {
    return this.feed(...messages.map((message) => ({ type: 'message', message }) as const));
  }

  /** Completes the write in flight. */
  written(): readonly Message[] {
    const { write } = this;
    if (write === undefined) throw new Error('no write is in flight');
    this.write = undefined;
    return this.feed({ type: 'written', seq: write.seq });
  }

  /** Completes writes until none is in flight. */
  flush(): readonly Message[] {
    const sent: Message[] = [];
    while (this.write !== undefined) sent.push(...this.written());
    return sent;
  }

  /** Ticks at most `limit` times until a message of this type is sent. Returns the messages of that tick. */
  tickUntil(type: Message['type'], limit = 100): readonly Message[] {
    for (let tick = 0; tick < limit; tick++) {
      const sent = this.feed({ type: 'tick' });
      if (sent.some((message) => message.type === type)) return sent;
    }
    throw new Error(`no ${type} was sent within ${limit} ticks`);
  }

  tick(times: number): readonly Message[] {
    return Array.from({ length: times }, () => this.feed({ type: 'tick' })).flat();
  }

  /** Runs a campaign in which `voters` grant their votes. Returns the messages sent on the last vote. */
  elect(...voters: Member[]): readonly Message[] {
    const { self } = this.raft.options;
    if (voters.length === 0) {
      for (let tick = 0; this.raft.role.type !== 'candidate' && tick < 100; tick++) this.feed({ type: 'tick' });
      return this.flush();
    }
    const [asked] = this.tickUntil('preVote');
    if (asked?.type !== 'preVote') throw new Error('no pre-vote');
    const { term, attempt } = asked;
    this.receive(
      ...voters.map((from) => ({ type: 'preVoteReply', from, to: self, term, granted: true, attempt }) as const),
    );
    const requests = this.flush();
    const [vote] = requests;
    if (vote?.type !== 'vote') throw new Error('no vote was requested');
    return this.receive(
      ...voters.map(
        (from) => ({ type: 'voteReply', from, to: self, term, granted: true, attempt: vote.attempt }) as const,
      ),
    );
  }

  /** Builds a follower's acknowledgement of the entries up to `index`. */
  ack(from: Member, request: number, index: number, durable = index): Message {
    const { self } = this.raft.options;
    const { term } = this.raft.hard;
    const result = { type: 'matched', index } as const;
    return { type: 'appendReply', from, to: self, term, request, result, durable, diskLow: false };
  }

  rejection(): string | undefined {
    return this.effects.flatMap((effect) => (effect.type === 'rejected' ? [effect.reason] : []))[0];
  }

  has(type: Effect['type']): boolean {
    return this.effects.some((effect) => effect.type === type);
  }
}

/** Filters messages by type. */
export function only<T extends Message['type']>(
  messages: readonly Message[],
  type: T,
): Extract<Message, { readonly type: T }>[] {
  return messages.filter((message): message is Extract<Message, { readonly type: T }> => message.type === type);
}

/** Creates a proposal with a payload of `bytes` bytes. */
export function proposal(bytes = 1, more: Partial<Extract<Input, { type: 'propose' }>> = {}): Input {
  return { type: 'propose', payload: new Uint8Array(bytes), ...more };
}
