import { nextInt, type Random } from '../../../src/base/random.js';
import { between, chance, type Streams } from '../random.js';
import type { MessagePart, Part } from './part.js';
import type { Stream } from './stream.js';
import { messageLine } from './trace.js';
import type { Delivery, Wire } from './wire.js';

/** The number of messages from one member to another that are kept for replay. */
const REMEMBERED = 64;
/** Only one in this many messages is kept, so that the kept ones include some that are minutes old. */
const REMEMBER_ONE_OF = 8;
/** A duplicate is sent at most this many times the maximum latency after the original. */
const LATE_FACTOR = 10;

type Deliver = (part: Part, delivery: Delivery) => void;

/** Loses, duplicates, reorders and replays the Raft messages on a stream. It also duplicates snapshot chunks. */
export class MessageFaults {
  readonly #wire: Wire;
  /** The messages kept for replay, by incarnation, sender, sender's directory and recipient. */
  readonly #remembered = new Map<string, MessagePart[]>();

  constructor(wire: Wire) {
    this.#wire = wire;
  }

  /** Sends a part from the dialler of `stream`, which belongs to `incarnation`. `take` receives each delivery. */
  send(stream: Stream, incarnation: string, part: Part, take: (part: Part) => void): void {
    const of: Streams = (fault) => stream.randomOf('dialer', fault);
    const deliver: Deliver = (each, delivery) => {
      stream.send(
        'dialer',
        () => {
          take(each);
        },
        delivery,
      );
    };
    if (part.type !== 'message') {
      deliver(part, 'inOrder');
      if (part.type === 'chunk' && this.#duplicatesChunk(of('chunkTwice'), part)) deliver(part, 'inOrder');
      return;
    }
    const { parameters, runtime } = this.#wire;
    const { coverage, trace, scheduler } = runtime;
    if (parameters.loss > 0 && chance(of('loss'), parameters.loss)) {
      coverage.count('message lost');
      trace(`lost ${messageLine(part.sent)}`);
    } else deliver(part, parameters.reorder ? 'alone' : 'inOrder');
    if (parameters.duplicate > 0 && chance(of('duplicate'), parameters.duplicate)) {
      coverage.count('message duplicated');
      const laterMs = between(of('duplicate'), 0, LATE_FACTOR * parameters.latencyMs[1]);
      if (laterMs < parameters.latencyMs[1]) deliver(part, 'inOrder');
      else {
        scheduler.after(laterMs, () => {
          deliver(part, 'past');
        });
      }
    }
    if (parameters.replay > 0) this.#replay(of('replay'), incarnation, part, deliver);
  }

  /** Drops the messages that are kept for replay. */
  forget(): void {
    this.#remembered.clear();
  }

  #duplicatesChunk(random: Random, { packed }: Extract<Part, { readonly type: 'chunk' }>): boolean {
    const { parameters, runtime } = this.#wire;
    if (parameters.chunkTwice === 0 || !chance(random, parameters.chunkTwice)) return false;
    if (packed().total !== undefined) return false;
    runtime.coverage.count('chunk doubled');
    return true;
  }

  #replay(random: Random, incarnation: string, part: MessagePart, deliver: Deliver): void {
    const { from, to } = part.sent;
    const { coverage } = this.#wire.runtime;
    const key = `${incarnation} ${from.node} ${from.directory} ${to.node}`;
    let remembered = this.#remembered.get(key);
    if (remembered === undefined) this.#remembered.set(key, (remembered = []));
    if (remembered.length > 0 && chance(random, this.#wire.parameters.replay)) {
      const again = remembered[nextInt(random, 0, remembered.length - 1)];
      if (again !== undefined) {
        coverage.count('message replayed');
        deliver(again, 'past');
      }
    }
    if (nextInt(random, 1, REMEMBER_ONE_OF) > 1) return;
    if (remembered.length < REMEMBERED) remembered.push(part);
    else remembered[nextInt(random, 0, REMEMBERED - 1)] = part;
  }
}
