/** Counts the function calls of a real node, from its gRPC stream to its disk. `counter.mjs` stops the node's clocks. */
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, type ClientDuplexStream, credentials } from '@grpc/grpc-js';
import { freeAddress } from '../../../src/testing/processes/ports.js';
import { encode } from '../../../src/wire/codec/message.js';
import { PipelineRequest } from '../../../src/wire/generated/v1.js';
import { PIPELINE_METHOD, readResults } from '../../../src/wire/public/pipeline.js';
import { newRequestId } from '../../core/replica/helpers.js';
import { Child } from '../../support/processes/child.js';

import { commandOf } from '../../support/processes/package.js';
import type { Counts } from './record.js';

/** Each second has `rounds` rounds. A round acquires `width` leases in one message, and releases them in another. */
interface Load {
  readonly width: number;
  readonly rounds: number;
  readonly seconds: number;
}

/** This leaves the history with a block of some size. */
const WARM_UP: Load = { width: 35, rounds: 10, seconds: 1 };
const LOADS: Readonly<Record<string, Load>> = {
  '5 cycles/s': { width: 5, rounds: 1, seconds: 60 },
  '1 024 cycles/s': { width: 64, rounds: 16, seconds: 2 },
};
/** One tick a second keeps the ticks out of these counts. `cluster-work.ts` counts them. */
const SLOW_TICKS = { tickMs: 1_000, heartbeatMs: 1_000, electionMinMs: 3_000, electionMaxMs: 5_000 };

type Result = ReturnType<typeof readResults>['results'][number];

/** Returns the counts for one cycle, and for each load the calls of each function. */
export async function countFunctionCalls(): Promise<{ counts: Counts; byFunction: Record<string, Counts> }> {
  await using node = await CountedNode.start();
  await node.run(WARM_UP);
  const counts: Counts = {};
  const byFunction: Record<string, Counts> = {};
  for (const [name, load] of Object.entries(LOADS)) {
    await node.takeCounts();
    await node.run(load);
    const { calls, syncs } = await node.takeCounts();
    const cycles = load.width * load.rounds * load.seconds;
    counts[`${name}: function calls`] = Object.values(calls).reduce((sum, each) => sum + each) / cycles;
    counts[`${name}: fsyncs outside the log`] = syncs / cycles;
    // Sorted and rounded, so that the files of two commits differ only where the work does.
    const perCycle = Object.entries(calls).map(([key, each]) => [key, Math.round(each / cycles)] as const);
    const frequent = perCycle.filter(([, each]) => each > 0);
    byFunction[name] = Object.fromEntries(frequent.toSorted(([left], [right]) => left.localeCompare(right)));
  }
  return { counts, byFunction };
}

class CountedNode implements AsyncDisposable {
  readonly #home: string;
  readonly #child: Child;
  #client: Client | undefined;
  #stream: ClientDuplexStream<Buffer, Buffer> | undefined;
  #lastId = 0;

  private constructor(home: string) {
    this.#home = home;
    const counter = join(import.meta.dirname, 'counter.mjs');
    const args = ['--import', counter, commandOf(), 'start', '--form', '--config', join(home, 'node.json')];
    this.#child = new Child(process.execPath, args, {
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { UV_THREADPOOL_SIZE: '1' },
    });
  }

  static async start(): Promise<CountedNode> {
    const home = await mkdtemp(join(tmpdir(), 'fencepost-work-'));
    const self = { nodeId: 'n1', peerAddress: await freeAddress() };
    const listeners = { clientAddress: await freeAddress(), httpAddress: 'none' };
    const cluster = { cluster: 'work', members: [self], dataDir: join(home, 'data') };
    await writeFile(join(home, 'node.json'), JSON.stringify({ ...self, ...listeners, ...cluster, ...SLOW_TICKS }));
    const node = new CountedNode(home);
    try {
      await node.#connect(listeners.clientAddress);
    } catch (error) {
      await node[Symbol.asyncDispose]();
      throw error;
    }
    return node;
  }

  async #connect(address: string): Promise<void> {
    await this.#response();
    await this.#child.until('the node to serve', async () => {
      await this.#ask('second');
      return this.#child.output.includes('raising the cluster version');
    });
    const unchanged = (bytes: Buffer): Buffer => bytes;
    this.#client = new Client(address, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
    this.#stream = this.#client.makeBidiStreamRequest(PIPELINE_METHOD.path, unchanged, unchanged);
    // Only the end of the test ends the stream. After any other error, the results do not arrive.
    this.#stream.on('error', () => undefined);
  }

  async run({ width, rounds, seconds }: Load): Promise<void> {
    const acquireOf = (_: unknown, at: number) => ({
      acquire: { domain: `b-${at}`, requestId: newRequestId(), holder: 'count', ttlMs: 60_000 },
    });
    for (let second = 0; second < seconds; second++) {
      for (let round = 0; round < rounds; round++) {
        const grants = await this.#send(Array.from({ length: width }, acquireOf));
        await this.#send(grants.map(releaseOf));
      }
      await this.#ask('second');
    }
  }

  takeCounts(): Promise<{ calls: Counts; syncs: number }> {
    return this.#ask('counts');
  }

  async #send(operations: readonly object[]): Promise<Result[]> {
    const results: Result[] = [];
    const collect = (data: Buffer) => results.push(...readResults(data).results);
    this.#stream?.on('data', collect);
    this.#stream?.write(
      encode(PipelineRequest, { operations: operations.map((each) => ({ id: ++this.#lastId, ...each })) }),
    );
    await this.#child.until('the results', () => results.length === operations.length, { everyMs: 1 });
    this.#stream?.off('data', collect);
    return results;
  }

  #ask<Response>(request: 'second' | 'counts'): Promise<Response> {
    this.#child.process.send(request);
    return this.#response();
  }

  async #response<Response>(): Promise<Response> {
    const ended = this.#child.exited.then(() =>
      Promise.reject(new Error(`the node has ended:\n${this.#child.output}`)),
    );
    const [response] = (await Promise.race([once(this.#child.process, 'message'), ended])) as [Response];
    return response;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stream?.cancel();
    this.#client?.close();
    await this.#child.kill();
    await rm(this.#home, { recursive: true });
  }
}

function releaseOf(result: Result): object {
  const answer = 'answer' in result ? result.answer : undefined;
  if (answer?.type !== 'acquire' || answer.outcome.type !== 'granted') throw new Error('an acquire was not granted');
  const { domain, token } = answer.outcome.lease;
  return { release: { lease: { domain, token } } };
}
