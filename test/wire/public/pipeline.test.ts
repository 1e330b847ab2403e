// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ERRORS, failure, type Reason } from '../../../src/base/errors.js';
import type { Revision } from '../../../src/base/revision.js';
import {
  type OperationOutcome,
  PIPELINE_CALLS,
  type PipelineAnswer,
  type PipelineCall,
  readOperations,
  readResults,
  RequestBatch,
  ResponseBatch,
  UnreadablePipeline,
} from '../../../src/wire/public/pipeline.js';
import { parseRequest } from '../../../src/wire/public/request-parse.js';
import { UnexpectedResponse } from '../../../src/wire/public/response-decode.js';
import * as any from '../arbitraries.js';
import { answer, call, header, LIMITS } from '../arbitrary-answers.js';
import { encodeRequest, encodeResponse } from '../reference.js';

const isPipelined = (type: string): boolean => (PIPELINE_CALLS as readonly string[]).includes(type);
const pipelineCall = call.filter(({ type }) => isPipelined(type)) as fc.Arbitrary<PipelineCall>;
const pipelineAnswer = answer.filter(({ type }) => isPipelined(type)) as fc.Arbitrary<PipelineAnswer>;
const known = Object.keys(ERRORS) as Reason[];
const outcome: fc.Arbitrary<OperationOutcome> = fc.oneof(
  pipelineAnswer.map((value) => ({ type: 'answer' as const, answer: value })),
  fc
    .record({
      reason: fc.constantFrom(...known),
      message: any.text,
      outcome: fc.constantFrom('not-done' as const, 'unknown' as const),
      revision: fc.option(any.token, { nil: undefined }),
    })
    .map(({ reason, message, revision, ...rest }) => ({
      type: 'failure' as const,
      failure: failure(reason, message, revision === undefined ? rest : { ...rest, revision }),
    })),
);

describe('operations', () => {
  it('round-trip in order', async () => {
    const operation = fc.record({ id: any.uint32, timeoutMs: any.uint32, call: pipelineCall });
    await fc.assert(
      fc.property(fc.array(operation, { maxLength: 5 }), (operations) => {
        const batch = new RequestBatch();
        for (const each of operations) batch.add(each.id, each.timeoutMs, each.call);
        expect(batch.count).toBe(operations.length);
        const read = readOperations(batch.finish());
        expect(batch.count).toBe(0);
        expect(
          read.map(({ id, timeoutMs, request }) => ({
            id,
            timeoutMs,
            parsed: request === undefined ? undefined : parseRequest(request, LIMITS),
          })),
        ).toEqual(operations.map(({ id, timeoutMs, call: ok }) => ({ id, timeoutMs, parsed: { ok } })));
      }),
    );
  });

  it.each([
    ['without a kind', encodeRequest('pipeline', { operations: [{ id: 7 }] })],
    ['of a kind that this version does not know', Buffer.from('0a0408074a00', 'hex')],
    ['of two kinds', encodeRequest('pipeline', { operations: [{ id: 7, release: {}, withdraw: {} }] })],
  ])('%s have no request, and do not affect other operations', (_, bytes) => {
    const good = encodeRequest('pipeline', { operations: [{ id: 8, release: {} }] });
    expect(readOperations(Buffer.concat([bytes, good]))).toEqual([
      { id: 7, timeoutMs: 0, unordered: false, request: undefined },
      {
        id: 8,
        timeoutMs: 0,
        unordered: false,
        request: { type: 'release', message: { outcome: 'unspecified', exitCode: 0, signal: '' } },
      },
    ]);
  });

  it('fill a batch at a count of 1 000 or at 256 KiB', () => {
    const release = { type: 'release', lease: { domain: 'd' as never, token: 1 as Revision } } as const;
    const many = new RequestBatch();
    for (let n = 1; n < 1_000; n++) many.add(n, 1, release);
    expect(many.full).toBe(false);
    many.add(1_000, 1, release);
    expect(many.full).toBe(true);
    const big = new RequestBatch();
    const leases = Array.from({ length: 1_000 }, () => ({ domain: 'd'.repeat(255) as never, token: 1 as Revision }));
    big.add(1, 1, { type: 'renew', leases });
    expect([big.count, big.full]).toEqual([1, true]);
  });

  it('throw no error but UnreadablePipeline when read from random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        try {
          readOperations(Buffer.from(bytes));
        } catch (error) {
          expect(error).toBeInstanceOf(UnreadablePipeline);
        }
      }),
      { numRuns: 500 },
    );
    expect(() => readOperations(Buffer.from([0xff]))).toThrow('not a valid PipelineRequest');
  });
});

describe('results', () => {
  it('round-trip with their header', async () => {
    await fc.assert(
      fc.property(fc.array(fc.record({ id: any.uint32, outcome }), { maxLength: 5 }), header, (results, of) => {
        const batch = new ResponseBatch();
        for (const each of results) batch.add(each.id, each.outcome);
        const read = readResults(batch.finish(of));
        expect(read.header).toEqual(of);
        expect(read.results).toEqual(
          results.map(({ id, outcome: sent }) =>
            sent.type === 'answer'
              ? { id, ...sent }
              : { id, ...sent, retryDelayMs: ERRORS[sent.failure.reason].retryDelayMs },
          ),
        );
      }),
    );
  });

  it('stay apart in batches that are open together, and outlast the reuse of their buffer', async () => {
    await fc.assert(
      fc.property(outcome, header, (sent, of) => {
        const [first, second] = [new ResponseBatch(), new ResponseBatch()];
        first.add(1, sent);
        const early = first.finish(of);
        second.add(2, sent);
        first.add(3, sent);
        const messages = [early, second.finish(of), first.finish(of)];
        expect(messages.map((bytes) => readResults(bytes).results.map(({ id }) => id))).toEqual([[1], [2], [3]]);
      }),
    );
  });

  const responseOf = (...results: object[]) => encodeResponse('pipeline', { header: { nodeId: 'n1' }, results });

  it('with an unknown end reason or error reason are read like unary responses', () => {
    const acquire = { requestId: '123e4567-e89b-42d3-a456-426614174000', ended: { reason: 99 } };
    const error = { code: 14, reason: 'NEW_REASON', message: 'text', retryDelayMs: 70 };
    const { results } = readResults(responseOf({ id: 3, acquire }, { id: 4, error }));
    expect(results).toMatchObject([
      { id: 3, answer: { outcome: { type: 'ended', ended: { reason: 'unspecified' } } } },
      {
        id: 4,
        failure: { reason: 'LEADER_CHANGED', message: 'NEW_REASON: text', outcome: 'not-done' },
        retryDelayMs: 70,
      },
    ]);
  });

  it.each([
    ['no header', encodeResponse('pipeline', { results: [{ id: 1, withdraw: {} }] })],
    ['no outcome', responseOf({ id: 1 })],
    ['two outcomes', responseOf({ id: 1, release: {}, withdraw: {} })],
    ['an empty node id', encodeResponse('pipeline', { header: {} })],
    ['malformed bytes', Buffer.from([0xff])],
  ])('with %s throw UnexpectedResponse', (_, bytes) => {
    expect(() => readResults(bytes)).toThrow(UnexpectedResponse);
  });

  it('throw no error but UnexpectedResponse when read from random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        try {
          readResults(Buffer.from(bytes));
        } catch (error) {
          expect(error).toBeInstanceOf(UnexpectedResponse);
        }
      }),
      { numRuns: 500 },
    );
  });
});
