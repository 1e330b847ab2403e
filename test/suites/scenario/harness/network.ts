/** The simulated network of the scenarios, and the patterns that select messages. */
import type { Message } from '../../../../src/core/raft/types.js';
import type { Snapshot } from './disk.js';
import { KINDS, memberText } from './text.js';

/** A message in flight. An installSnapshot carries its snapshot. */
export interface Packet {
  readonly id: number;
  readonly message: Message;
  readonly snapshot: Snapshot | undefined;
}

/** Selects messages: `[first|last] [A>B] [AE] [t2] [m7]`. Each part is optional, and `*` matches any member. */
export interface Pattern {
  readonly text: string;
  readonly pick: 'all' | 'first' | 'last';
  readonly from: string;
  readonly to: string;
  readonly kind: string;
  readonly term: number | undefined;
  readonly id: number | undefined;
}

/** Parses a {@link Pattern}. Throws on an unknown word. */
export function parsePattern(words: readonly string[]): Pattern {
  let pattern: Pattern = {
    text: words.join(' '),
    pick: 'all',
    from: '*',
    to: '*',
    kind: '*',
    term: undefined,
    id: undefined,
  };
  for (const word of words) {
    const link = /^([A-Z]\d?|\*)>([A-Z]\d?|\*)$/.exec(word);
    if (word === 'first' || word === 'last') pattern = { ...pattern, pick: word };
    else if (link !== null) pattern = { ...pattern, from: link[1] ?? '*', to: link[2] ?? '*' };
    else if (/^t\d+$/.test(word)) pattern = { ...pattern, term: Number(word.slice(1)) };
    else if (/^m\d+$/.test(word)) pattern = { ...pattern, id: Number(word.slice(1)) };
    else if (Object.values(KINDS).includes(word)) pattern = { ...pattern, kind: word };
    else throw new Error(`not a part of a message pattern: ${word}`);
  }
  return pattern;
}

/** Whether the packet matches `pattern`. */
export function matches(pattern: Pattern, { message, id }: Packet): boolean {
  return (
    (pattern.from === '*' || pattern.from === memberText(message.from)) &&
    (pattern.to === '*' || pattern.to === memberText(message.to)) &&
    (pattern.kind === '*' || pattern.kind === KINDS[message.type]) &&
    (pattern.term === undefined || pattern.term === message.term) &&
    (pattern.id === undefined || pattern.id === id)
  );
}

/**
 * Messages are delivered in the order of sending, unless the scenario holds them. A held message is delayed, not lost:
 * the scenario can deliver it later, even across a partition.
 */
export class Network {
  readonly inFlight: Packet[] = [];
  readonly held: Packet[] = [];
  /** Every packet sent so far, for duplicates and for claims. */
  readonly sent: Packet[] = [];
  readonly holds: Pattern[] = [];
  readonly #blockedLinks = new Set<string>();

  /** Registers a new message. The caller decides whether it is delivered. */
  register(message: Message, snapshot: Snapshot | undefined): Packet {
    const packet = { id: this.sent.length + 1, message, snapshot };
    this.sent.push(packet);
    return packet;
  }

  /** Returns whether a packet sent now is lost in a partition (`cut`), held, or in flight. */
  fate({ message, id, snapshot }: Packet): 'cut' | 'held' | 'flying' {
    if (this.isBlocked(message.from.node, message.to.node)) return 'cut';
    return this.holds.some((hold) => matches(hold, { message, id, snapshot })) ? 'held' : 'flying';
  }

  isBlocked(from: string, to: string): boolean {
    return this.#blockedLinks.has(`${from}>${to}`);
  }

  /** `A/BC` partitions the groups, `A>B` blocks one direction of a link, and `A-B` blocks both. */
  partition(text: string): void {
    const link = /^([A-Z])([>-])([A-Z])$/.exec(text);
    if (link !== null) {
      const [, from = '', direction, to = ''] = link;
      this.#blockedLinks.add(`${from}>${to}`);
      if (direction === '-') this.#blockedLinks.add(`${to}>${from}`);
      return;
    }
    if (!/^[A-Z]+(\/[A-Z]+)+$/.test(text)) throw new Error(`not a partition or link: ${text}`);
    const groups = text.split('/');
    for (const group of groups) {
      for (const other of groups) {
        if (group !== other) for (const from of group) for (const to of other) this.#blockedLinks.add(`${from}>${to}`);
      }
    }
  }

  /** Restores all links. */
  heal(): void {
    this.#blockedLinks.clear();
  }

  /** Returns the latest message that matches `pattern`, delivered or not. With `first`, returns the oldest. */
  last(pattern: Pattern): Packet {
    const found = this.sent.filter((packet) => matches(pattern, packet));
    const packet = pattern.pick === 'first' ? found[0] : found.at(-1);
    if (packet === undefined) throw new Error(`no sent message matches "${pattern.text}"`);
    return packet;
  }

  /** Removes and returns the held messages that match `pattern`. */
  take(pattern: Pattern): Packet[] {
    const found = this.held.filter((packet) => matches(pattern, packet));
    const picked = pattern.pick === 'all' ? found : pattern.pick === 'first' ? found.slice(0, 1) : found.slice(-1);
    for (const packet of picked) this.held.splice(this.held.indexOf(packet), 1);
    return picked;
  }
}
