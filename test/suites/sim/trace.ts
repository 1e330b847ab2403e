import type { NodeId } from '../../../src/base/ids.js';
import type { Entry, Message } from '../../../src/core/raft/types.js';
import type { Event } from '../../../src/core/replica/types.js';
import { entryCodec } from '../../../src/wire/record/command.js';
import { messageText } from '../scenario/harness/text.js';
import type { Step } from './observation.js';

/** The number of recent lines that a trace keeps at least. */
const KEPT_LINES = 300;

/** A line, or the event behind it. Events are formatted lazily, because most lines are discarded unread. */
type Line = string | { readonly node: NodeId; readonly event: Event };

/** The most recent events of a run, in the language of test/suites/scenario, and a digest of all its events. */
export class Trace {
  readonly #now: () => number;
  readonly #lines: { readonly at: number; readonly line: Line }[] = [];
  #hash = 0x811c9dc5;
  #other = 0x9747b28c;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records an action of the simulator, such as a fault or a restart. The text becomes part of the digest. */
  record(line: string): void {
    this.#mixText(line);
    this.#keep(line);
  }

  /** Records one step of a member. */
  stepped({ process, at, events, effects, context }: Step): void {
    this.#mix(Math.floor(at * 1_000));
    this.#mix(process.run);
    this.#mix(events.length * 64 + effects.length);
    this.#mix(context.raft.hard.term * 65_536 + context.applied);
    this.#mix(context.raft.log.entries.length);
    if (events.every(({ type }) => type === 'tick')) return;
    const { node } = process.member;
    for (const event of events) {
      if (event.type === 'tick') continue;
      this.#keep({ node, event });
      this.#mixFields(event.type === 'message' ? event.message : event);
      if (event.type === 'message') this.#mixText(event.message.from.node);
    }
    for (const effect of effects) {
      if (effect.type === 'log') this.#keep(`${node} says ${effect.level}: ${effect.message}`);
    }
  }

  /** The digest of the run so far, as 16 hex digits. */
  get digest(): string {
    return [this.#hash, this.#other].map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('');
  }

  /** The kept lines, oldest first. */
  lines(): string[] {
    return this.#lines.map(({ at, line }) => {
      const text = typeof line === 'string' ? line : `${line.node}: ${eventText(line.event)}`;
      return `${at.toFixed(2)} ${text}`;
    });
  }

  #keep(line: Line): void {
    this.#lines.push({ at: this.#now(), line });
    if (this.#lines.length >= 2 * KEPT_LINES) this.#lines.splice(0, KEPT_LINES);
  }

  /** Adds the scalar fields of an event to the digest: its type, ids, terms, rounds and so on. */
  #mixFields(of: object): void {
    for (const name in of) {
      const value = (of as Readonly<Record<string, unknown>>)[name];
      if (typeof value === 'string') this.#mixText(value);
      else if (typeof value === 'number' || typeof value === 'boolean') this.#mix(Number(value));
    }
  }

  #mixText(text: string): void {
    for (let at = 0; at < text.length; at++) this.#mix(text.charCodeAt(at));
  }

  #mix(value: number): void {
    this.#hash = Math.imul(this.#hash ^ value, 0x01000193);
    this.#other = Math.imul((this.#other ^ value) + (this.#other >>> 13), 0x5bd1e995);
  }
}

function eventText(event: Event): string {
  switch (event.type) {
    case 'message':
      return `deliver ${textOf(event.message)}`;
    case 'call':
      return `call ${event.id} ${JSON.stringify(event.call)}`;
    case 'forwarded':
      return `forwarded ${event.from}/${event.id} ${JSON.stringify(event.call)}`;
    case 'forwardResult':
      return `forward result ${event.id} from ${event.from} ${JSON.stringify(event.result)}`;
    case 'chunk': {
      const { term, request, sequence, meta, records, total } = event.chunk;
      return `chunk ${sequence} of ${request} t${term} from ${event.from.node}: ${records.length} records at ${meta.index}${total === undefined ? '' : ', last'}`;
    }
    case 'written':
      return `fsync write ${event.seq}`;
    case 'accessFile':
      return `access file ${event.rules.digest}`;
    case 'draining':
    case 'tick':
    case 'cancel':
    case 'forwardCancelled':
    case 'forwardLost':
    case 'forwarderLost':
    case 'streamEnded':
    case 'unreachable':
    case 'probed':
    case 'path':
    case 'descriptors':
    case 'identified':
    case 'hello':
    case 'snapshotWritten':
    case 'chunksEnded':
    case 'staged':
    case 'snapshotSent':
    case 'diskFree':
    case 'backupWaits':
    case 'sync':
    case 'scrubbed':
    case 'damaged':
    case 'rewritten':
    case 'watch':
    case 'watchReady':
    case 'watchClosed':
    case 'resign':
    case 'stop':
      return JSON.stringify(event);
  }
}

function textOf(message: Message): string {
  return messageText(message, contentText);
}

function contentText(entry: Entry): string {
  if (entry.kind !== 'command') return '';
  const command = entryCodec.decode(entry.payload);
  const domains =
    'domain' in command ? [command.domain] : 'leases' in command ? command.leases.map((each) => each.domain) : [];
  return [command.type, ...domains].join('-');
}
