/** Plain gRPC calls that are recorded for the checker. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Answer } from '../../../src/base/api.js';
import { nextInt, type Random } from '../../../src/base/random.js';
import { type Revision, ZERO_REVISION } from '../../../src/base/revision.js';
import { now } from './clock.js';
import type { EventLog } from './event-log.js';
import type { ClientCall, ClientEvent } from './events.js';
import type { PlainGrpcChannels } from './plain-grpc.js';

/** The maximum number of attempts for a call that gets no response. */
const ATTEMPTS = 4;

/** The dependencies of a client that makes plain gRPC calls. */
export interface CallPorts {
  readonly name: string;
  readonly channels: PlainGrpcChannels;
  readonly eventLog: EventLog<ClientEvent>;
  readonly random: Random;
  readonly stopped: () => boolean;
}

/** Sends the calls of one client, and records the start and end of each in the event log. */
export class RecordedCalls {
  readonly #ports: CallPorts;
  #calls = 0;

  constructor(ports: CallPorts) {
    this.#ports = ports;
  }

  /** The highest revision in any response to this process. */
  get seenRevision(): Revision {
    return this.#ports.channels.seenRevision;
  }

  /** Retries the call on random nodes until it gets a response. One attempt in four sends two copies at once. */
  async sendWithRetries(call: ClientCall): Promise<Answer | undefined> {
    const { random } = this.#ports;
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const copies = nextInt(random, 0, 3) === 0 ? 2 : 1;
      const responses = await Promise.all(Array.from({ length: copies }, () => this.send(call)));
      const response = responses.find((each) => each !== undefined);
      if (response !== undefined) return response;
      await pause(nextInt(random, 20, 200));
    }
    return undefined;
  }

  /** Sends the call to a random node. A batch renewal is recorded as one call for each lease, as the checker needs. */
  async send(call: ClientCall): Promise<Answer | undefined> {
    const { name, channels, eventLog, random } = this.#ports;
    const op = `${name}/${this.#calls++}`;
    const parts: readonly ClientCall[] =
      call.type === 'renew' ? call.leases.map((lease) => ({ type: 'renew', leases: [lease] })) : [call];
    const node = nextInt(random, 0, channels.size - 1);
    const from = now();
    for (const [at, part] of parts.entries())
      eventLog.append({ type: 'began', at: from, op: `${op}#${at}`, actor: name, node, call: part });
    const timeoutMs = nextInt(random, 0, 3) === 0 ? 4_000 : 1_500;
    const reply = await channels.send(node, call, timeoutMs);
    const end = { type: 'ended', at: now() } as const;
    for (const at of parts.keys()) {
      if (reply.type === 'answer') {
        const { answer: whole, revision } = reply;
        const response: Answer =
          whole.type === 'renew' ? { type: 'renew', results: whole.results.slice(at, at + 1) } : whole;
        eventLog.append({ ...end, op: `${op}#${at}`, answer: response, revision, failed: undefined, reason: '' });
      } else {
        const { outcome: failed, reason } = reply;
        eventLog.append({ ...end, op: `${op}#${at}`, answer: undefined, revision: ZERO_REVISION, failed, reason });
      }
    }
    return reply.type === 'answer' ? reply.answer : undefined;
  }
}
