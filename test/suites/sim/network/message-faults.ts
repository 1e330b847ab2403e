import { nextInt, type Random } from '../../../../src/base/random.js';
import { decodeChunk } from '../../../../src/wire/peer/chunk.js';
import { decodeFrame } from '../../../../src/wire/peer/frames.js';
import { decodeMessage } from '../../../../src/wire/peer/message.js';
import { between, chance, type Streams } from '../random.js';
import type { Stream } from './stream.js';
import { messageLine } from './trace.js';
import type { Delivery, Wire } from './wire.js';

/** The number of messages from one member to another that are kept for replay. */
const REMEMBERED = 64;
/** Only one in this many messages is kept, so that the kept ones include some that are minutes old. */
const REMEMBER_ONE_OF = 8;
/** A duplicate is sent at most this many times the maximum latency after the original. */
const LATE_FACTOR = 10;

type Deliver = (frame: Buffer, delivery: Delivery) => void;

/** Loses, duplicates, reorders and replays the Raft messages on a stream. It also duplicates snapshot chunks. */
export class MessageFaults {
  readonly #wire: Wire;
  /** The messages kept for replay, by route: incarnation, sender, sender's directory and recipient. */
  readonly #remembered = new Map<string, Buffer[]>();

  constructor(wire: Wire) {
    this.#wire = wire;
  }

  /** Sends a frame of at most one part from the dialler of `stream`. `take` receives each delivery. */
  send(stream: Stream, route: string, frame: Buffer, take: (frame: Buffer) => void): void {
    const of: Streams = (fault) => stream.randomOf('dialer', fault);
    const deliver: Deliver = (each, delivery) => {
      stream.send(
        'dialer',
        () => {
          take(each);
        },
        delivery,
        each.byteLength,
      );
    };
    const carriesRaft = stream.kind === 'control' || stream.kind === 'append';
    if (!carriesRaft || frame.byteLength === 0) {
      deliver(frame, 'inOrder');
      if (stream.kind === 'snapshot' && this.#duplicatesChunk(of('chunkTwice'), frame)) deliver(frame, 'inOrder');
      return;
    }
    const { parameters, runtime } = this.#wire;
    const { coverage, trace, scheduler } = runtime;
    if (parameters.loss > 0 && chance(of('loss'), parameters.loss)) {
      coverage.count('message lost');
      trace(`lost ${messageLine(decodeMessage(contentOf(frame)))}`);
    } else deliver(frame, parameters.reorder ? 'alone' : 'inOrder');
    if (parameters.duplicate > 0 && chance(of('duplicate'), parameters.duplicate)) {
      coverage.count('message duplicated');
      const laterMs = between(of('duplicate'), 0, LATE_FACTOR * parameters.latencyMs[1]);
      if (laterMs < parameters.latencyMs[1]) deliver(frame, 'inOrder');
      else {
        scheduler.after(laterMs, () => {
          deliver(frame, 'past');
        });
      }
    }
    if (parameters.replay > 0) this.#replay(of('replay'), route, frame, deliver);
  }

  /** Drops the messages that are kept for replay. */
  forget(): void {
    this.#remembered.clear();
  }

  #duplicatesChunk(random: Random, frame: Buffer): boolean {
    const { parameters, runtime } = this.#wire;
    if (parameters.chunkTwice === 0 || !chance(random, parameters.chunkTwice)) return false;
    if (decodeChunk(contentOf(frame)).total !== undefined) return false;
    runtime.coverage.count('chunk doubled');
    return true;
  }

  #replay(random: Random, route: string, frame: Buffer, deliver: Deliver): void {
    const { coverage } = this.#wire.runtime;
    let remembered = this.#remembered.get(route);
    if (remembered === undefined) this.#remembered.set(route, (remembered = []));
    if (remembered.length > 0 && chance(random, this.#wire.parameters.replay)) {
      const again = remembered[nextInt(random, 0, remembered.length - 1)];
      if (again !== undefined) {
        coverage.count('message replayed');
        deliver(again, 'past');
      }
    }
    if (nextInt(random, 1, REMEMBER_ONE_OF) > 1) return;
    if (remembered.length < REMEMBERED) remembered.push(frame);
    else remembered[nextInt(random, 0, REMEMBERED - 1)] = frame;
  }
}

function contentOf(frame: Buffer): Uint8Array {
  return Buffer.concat(decodeFrame(frame, 'sent frame').parts);
}
