/** Tests the backpressure and scheduling of pipeline streams, without a connection. */
import { describe, expect, it } from 'vitest';
import type { Call } from '../../../../src/base/api.js';
import type { ResultReceiver } from '../../../../src/server/api/admission/call.js';
import {
  MAX_NODE_FOOTPRINT,
  MAX_NODE_RUNNING,
  StreamScheduler,
} from '../../../../src/server/api/admission/scheduler.js';
import { SYSTEM_CLOCK } from '../../../../src/server/api/admission/clock.js';
import { MAX_STREAM_RUNNING, PipelineStream, STREAM_WINDOW } from '../../../../src/server/api/pipeline/stream.js';
import {
  type OperationOutcome,
  type PipelineCall,
  readResults,
  RequestBatch,
} from '../../../../src/wire/public/pipeline.js';
import { parseRequest } from '../../../../src/wire/public/request-parse.js';
import { answerTo, HEADER } from '../kit.js';
import { acquireOf, renewOf } from './kit.js';

const LIMITS = { minTtlMs: 3_000, maxTtlMs: 86_400_000, defaultTtlMs: 15_000 };

/** A stream whose other end is this object. */
class Bench {
  readonly under: { readonly call: Call; readonly receiver: ResultReceiver }[] = [];
  readonly written: Buffer[] = [];
  /** Whether the connection accepts more data after a write. */
  room = true;
  paused = false;
  ended = false;
  watched = 0;
  readonly stream: PipelineStream;
  #id = 0;
  #sent = 0;

  constructor(shares = new StreamScheduler()) {
    const inlet = {
      write: (bytes: Buffer) => {
        this.written.push(bytes);
        return this.room;
      },
      queued: () => undefined,
      pause: () => (this.paused = true),
      resume: () => (this.paused = false),
      end: () => (this.ended = true),
    };
    this.stream = new PipelineStream(inlet, {
      clock: SYSTEM_CLOCK,
      scheduler: shares,
      parse: ({ request }) => {
        if (request === undefined) throw new Error('a request was expected');
        const parsed = parseRequest(request, LIMITS);
        if (!('ok' in parsed)) throw new Error(parsed.problems.join());
        return parsed.ok as PipelineCall;
      },
      open: (call, _timeoutMs, receiver) => {
        this.under.push({ call, receiver });
        return ++this.#id;
      },
      outcomeOf: (_call, _header, result) => result as OperationOutcome,
      cancel: () => undefined,
      isWaiting: () => false,
      headerFor: (header) => header,
      header: () => HEADER,
      requestPoll: () => this.watched++,
    });
  }

  /** Sends `count` acquires, each for a different domain. */
  async send(count: number): Promise<void> {
    for (let left = count; left > 0; left -= 1_000) {
      const batch = new RequestBatch();
      for (let n = 0; n < Math.min(left, 1_000); n++) {
        this.#sent++;
        batch.add(this.#sent, 600_000, acquireOf(`d/${this.#sent}`));
      }
      expect(this.stream.receive(batch.finish())).toBeUndefined();
    }
    await turn();
  }

  async answer(count: number): Promise<void> {
    for (const { call, receiver } of this.under.splice(0, count)) {
      receiver.onResult(HEADER, { type: 'answer', answer: answerTo(call), revision: HEADER.revision });
    }
    await turn();
  }

  get results(): number {
    return this.written.reduce((sum, bytes) => sum + readResults(bytes).results.length, 0);
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it('acquires are rejected while the operations of all streams fill their share of the heap', async () => {
  const shares = new StreamScheduler();
  shares.reserve(MAX_NODE_FOOTPRINT - 10 * 512, false);
  const [first, second] = [new Bench(shares), new Bench(shares)];
  await first.send(10);
  await second.send(5);
  expect([first.under.length, second.under.length]).toEqual([10, 0]);
  expect(readResults(second.written[0] ?? expect.fail()).results[0]).toMatchObject({ type: 'failure' });
  await first.answer(3);
  await second.send(3);
  first.stream.drop();
  await second.send(7);
  expect(second.under).toHaveLength(10);
});

it('a renewal starts while other streams fill the node, but only one for each stream', async () => {
  const shares = new StreamScheduler();
  while (shares.running < MAX_NODE_RUNNING) await new Bench(shares).send(MAX_STREAM_RUNNING);
  const [holder, batch] = [new Bench(shares), new RequestBatch()];
  for (const id of [1, 2]) batch.add(id, 600_000, renewOf(`held/${id}`));
  holder.stream.receive(batch.finish());
  await turn();
  expect(holder.under).toHaveLength(1);
});

describe('reading', () => {
  it('pauses when the window is full and resumes below half of it', async () => {
    const bench = new Bench();
    await bench.send(STREAM_WINDOW - 1);
    expect(bench.paused).toBe(false);
    await bench.send(1);
    expect(bench.paused).toBe(true);
    await bench.answer(STREAM_WINDOW / 2);
    expect(bench.paused).toBe(true);
    await bench.answer(1);
    expect(bench.paused).toBe(false);
    await bench.answer(STREAM_WINDOW);
    expect(bench.results).toBe(STREAM_WINDOW);
  });

  it('pauses while the client does not read its results, and resumes when it does', async () => {
    const bench = new Bench();
    bench.room = false;
    await bench.send(1);
    await bench.answer(1);
    expect(bench.results).toBe(1);
    await bench.send(STREAM_WINDOW);
    for (let n = 0; n < 4; n++) await bench.answer(MAX_STREAM_RUNNING);
    expect(bench.paused).toBe(true);
    expect(bench.results).toBe(1);
    bench.stream.finish();
    expect(bench.ended).toBe(false);
    bench.room = true;
    bench.stream.drained();
    expect(bench.paused).toBe(false);
    expect(bench.results).toBe(STREAM_WINDOW + 1);
    expect(bench.ended).toBe(true);
  });
});

describe('the stream scheduler', () => {
  it('limits a stream to its share of operations in flight, and lets other streams start', async () => {
    const shares = new StreamScheduler();
    const greedy = new Bench(shares);
    const modest = new Bench(shares);
    await greedy.send(10_000);
    await modest.send(1);
    expect([greedy.under.length, modest.under.length]).toEqual([MAX_STREAM_RUNNING, 1]);
  });

  it('gives freed capacity to the streams in turn when the node is full', async () => {
    const shares = new StreamScheduler();
    const greedy = Array.from({ length: 5 }, () => new Bench(shares));
    for (const bench of greedy) await bench.send(10_000);
    expect(shares.running).toBe(MAX_NODE_RUNNING);
    const modest = new Bench(shares);
    await modest.send(3);
    const starved = greedy.findIndex((bench) => bench.under.length === 0);
    expect(starved).toBe(4);
    expect(modest.under).toHaveLength(0);
    // The stream that waited longest gets one turn, and the new stream gets the next.
    await greedy[0]?.answer(67);
    expect(greedy[4]?.under).toHaveLength(64);
    expect(modest.under).toHaveLength(3);
    expect(shares.running).toBe(MAX_NODE_RUNNING);
  });

  it('gives the share of a dropped stream to the others', async () => {
    const shares = new StreamScheduler();
    const greedy = Array.from({ length: 5 }, () => new Bench(shares));
    for (const bench of greedy) await bench.send(3_000);
    greedy[0]?.stream.drop();
    await turn();
    expect(greedy[4]?.under).toHaveLength(MAX_STREAM_RUNNING);
    for (const bench of greedy) bench.stream.drop();
    expect(shares.running).toBe(0);
  });
});

it('a stream stops reading after far fewer operations when each of them is large', async () => {
  const bench = new Bench();
  for (let id = 1; id <= 64; id++) {
    const batch = new RequestBatch();
    batch.add(id, 600_000, renewOf(...Array.from({ length: 1_000 }, (_, at) => `d/${id}/${at}`)));
    bench.stream.receive(batch.finish());
  }
  await turn();
  expect(bench.paused).toBe(true);
  await bench.answer(64);
  expect(bench.paused).toBe(false);
});
