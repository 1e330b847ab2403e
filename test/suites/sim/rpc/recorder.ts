import type { Call } from '../../../../src/base/api.js';
import type { NodeId } from '../../../../src/base/ids.js';
import type { Channel, Reply } from '../../../../src/client/rpc/channel.js';
import { encodeCall, METHOD_OF } from '../../../../src/wire/public/methods.js';
import { readOperations } from '../../../../src/wire/public/pipeline.js';
import { PipelineOrderChecker } from '../checkers/pipeline-order.js';
import type { Attempt } from '../clients/attempts.js';
import { recordAttempt } from '../clients/channel.js';
import type { ChannelPorts } from '../clients/client-ports.js';
import { type Carried, UNARY_ID } from './frames.js';

/**
 * Records the attempts of one production channel, and recognises them in the bytes that it writes. The checkers need
 * the revision of each response, which only the node knows.
 */
export class Recorder {
  readonly #ports: ChannelPorts;
  readonly #node: NodeId;
  readonly #order: PipelineOrderChecker;
  /** The open attempts that the channel has not written yet, oldest first. */
  readonly #unwritten = new Map<Attempt, Buffer>();

  constructor(ports: ChannelPorts, node: NodeId) {
    this.#ports = ports;
    this.#node = node;
    this.#order = new PipelineOrderChecker(ports.report, ports.runtime.coverage);
  }

  /** Works like `channel.send`. */
  send(channel: Channel, call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean {
    const { process, attempts, runtime } = this.#ports;
    // Code of a killed process may still be on the stack. It must have no effect.
    if (process.ended) return () => true;
    const attempt = recordAttempt(this.#ports, this.#node, call);
    this.#unwritten.set(attempt, encodeCall(attempt.call));
    this.#order.sent(attempt);
    let open = true;
    const end = (): void => {
      open = false;
      unregister();
      this.#unwritten.delete(attempt);
    };
    const drop = (reached: boolean): boolean => {
      if (!open) return reached;
      end();
      attempts.dropped(attempt, reached);
      this.#order.ended(attempt);
      return reached;
    };
    const unregister = process.onEnd(() => drop(!this.#unwritten.has(attempt)));
    const cancel = channel.send(attempt.call, timeoutMs, (reply) => {
      if (process.ended) return;
      if (!open) this.#violation(`completed a ${call.type} that had already ended`);
      end();
      attempts.replied(attempt, reply, runtime.scheduler.now);
      this.#order.ended(attempt);
      done(reply);
    });
    return () => drop(cancel());
  }

  /** Returns the attempt of a unary request. */
  inUnary(path: string, bytes: Buffer): Carried {
    return new Map(this.#take(UNARY_ID, path, bytes));
  }

  /** Returns the attempts of a PipelineRequest. */
  inBatch(bytes: Buffer): Carried {
    const operations = readOperations(bytes);
    if (operations.length > 1) this.#ports.runtime.coverage.count('operations batched');
    return new Map(
      operations.flatMap(({ id, request }) => {
        const call = { ...request?.message, type: request?.type } as Call;
        return this.#take(id, METHOD_OF[call.type].path, encodeCall(call));
      }),
    );
  }

  #take(id: number, path: string, bytes: Buffer): [number, Attempt][] {
    for (const [attempt, encoded] of this.#unwritten) {
      if (METHOD_OF[attempt.call.type].path !== path || !encoded.equals(bytes)) continue;
      this.#unwritten.delete(attempt);
      return [[id, attempt]];
    }
    if (!this.#ports.process.ended) this.#violation(`wrote a request to ${path} that belongs to no open call`);
    return [];
  }

  #violation(text: string): void {
    const { report, processName } = this.#ports;
    report({ code: 'CHANNEL', text: `the channel from ${processName} to ${this.#node} ${text}` });
  }
}
