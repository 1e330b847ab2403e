import fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { ERRORS, failure, type Reason } from '../../../src/base/errors.js';
import type { Revision } from '../../../src/base/revision.js';
import { FieldWriter } from '../../../src/wire/codec/writer.js';
import { encodeRequest, encodeResponse, decodeRequest, decodeResponse } from '../../../src/wire/public/messages.js';
import { readOperations, UnreadablePipeline } from '../../../src/wire/public/read-operations.js';
import { readResults } from '../../../src/wire/public/read-results.js';
import {
  OPERATION_FIELDS,
  PIPELINE_CALLS,
  PIPELINE_OPERATION,
  type PipelineAnswer,
  type PipelineCall,
} from '../../../src/wire/public/pipeline-messages.js';
import { PIPELINE_METHOD } from '../../../src/wire/public/pipeline.js';
import { type OperationOutcome, ResponseBatch, writeResponse } from '../../../src/wire/public/response-batch.js';
import { RequestBatch, writeCall } from '../../../src/wire/public/request-batch.js';
import { requestOf } from '../../../src/wire/public/request-encode.js';
import { parseRequest } from '../../../src/wire/public/request-parse.js';
import { responseOf } from '../../../src/wire/public/response-encode.js';
import { UnexpectedResponse } from '../../../src/wire/public/unexpected-response.js';
import * as any from '../arbitraries.js';
import { answer, call, header, LIMITS } from '../arbitrary-answers.js';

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

function written(write: (to: protobuf.Writer) => void): Buffer {
  const writer = protobuf.Writer.create();
  write(writer);
  return Buffer.from(writer.finish());
}

/** Encodes pairs of field number and value. A number becomes a varint, and bytes become a length-delimited field. */
function raw(fields: readonly (readonly [number, number | Uint8Array])[]): Buffer {
  return written((to) => {
    for (const [id, value] of fields) {
      if (typeof value === 'number') to.uint32(id << 3).uint32(value);
      else to.uint32((id << 3) | 2).bytes(value);
    }
  });
}

describe('operations', () => {
  it('round-trip in order', () => {
    const operation = fc.record({ id: any.uint32, timeoutMs: any.uint32, call: pipelineCall });
    fc.assert(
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

  it('are encoded like unary calls', () => {
    fc.assert(
      fc.property(pipelineCall, (made) => {
        const writer = new FieldWriter();
        writeCall(writer, made);
        const bytes = writer.take();
        const { type, message } = requestOf(made);
        expect(decodeRequest(type, bytes)).toEqual(decodeRequest(type, encodeRequest(type, message as never)));
      }),
    );
  });

  it('are parsed like unary calls, even outside the limits', () => {
    const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
    fc.assert(
      fc.property(int64, any.text, any.uint32, (number, text, small) => {
        const messages = {
          acquire: {
            domain: text,
            requestId: text,
            holder: text,
            ttlMs: small,
            waitMs: small,
            metadata: Object.fromEntries([['__proto__', text]]),
            coolDownMs: small,
            slots: small,
            seenRevision: number,
          },
          renew: { leases: [{ domain: text, token: number }] },
          release: { lease: { domain: text, token: number } },
          withdraw: { domain: text, requestId: text },
        } as const;
        for (const type of PIPELINE_CALLS) {
          const bytes = encodeRequest(type, messages[type] as never);
          const [read] = readOperations(raw([[1, raw([[OPERATION_FIELDS[type], bytes]])]]));
          const { request } = read ?? {};
          expect(request?.type).toBe(type);
          if (request === undefined) throw new Error('no request');
          const plain = { type, message: decodeRequest(type, bytes) } as typeof request;
          expect(parseRequest(request, LIMITS)).toEqual(parseRequest(plain, LIMITS));
        }
      }),
    );
  });

  it.each([
    ['without a kind', raw([[1, 7]])],
    [
      'of a kind that this version does not know',
      raw([
        [1, 7],
        [9, raw([])],
      ]),
    ],
    [
      'of two kinds',
      raw([
        [1, 7],
        [OPERATION_FIELDS.release, raw([])],
        [OPERATION_FIELDS.withdraw, raw([])],
      ]),
    ],
  ])('%s have no request, and do not affect other operations', (_, operation) => {
    const good = raw([
      [1, 8],
      [OPERATION_FIELDS.release, raw([])],
    ]);
    const read = readOperations(
      raw([
        [1, operation],
        [1, good],
      ]),
    );
    expect(read).toEqual([
      { id: 7, timeoutMs: 0, request: undefined },
      { id: 8, timeoutMs: 0, request: { type: 'release', message: { lease: null } } },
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

  it('throw no error but UnreadablePipeline when read from random bytes', () => {
    fc.assert(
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
  it('round-trip with their header', () => {
    fc.assert(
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

  it('are encoded like unary responses', () => {
    fc.assert(
      fc.property(pipelineAnswer, (made) => {
        const writer = new FieldWriter();
        writeResponse(writer, made);
        const bytes = writer.take();
        const { type, message } = responseOf({ header: undefined, answer: made, version: '' });
        expect(decodeResponse(type, bytes)).toEqual(decodeResponse(type, encodeResponse(type, message as never)));
      }),
    );
  });

  it('with an unknown end reason or error reason are read like unary responses', () => {
    const headerBytes = raw([[4, Buffer.from('n1')]]);
    const ended = raw([
      [6, raw([[2, 99]])],
      [2, Buffer.from('123e4567-e89b-42d3-a456-426614174000')],
    ]);
    const error = raw([
      [1, 14],
      [2, Buffer.from('NEW_REASON')],
      [3, Buffer.from('text')],
      [5, 70],
    ]);
    const { results } = readResults(
      raw([
        [1, headerBytes],
        [
          2,
          raw([
            [1, 3],
            [2, ended],
          ]),
        ],
        [
          2,
          raw([
            [1, 4],
            [6, error],
          ]),
        ],
      ]),
    );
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
    [
      'no header',
      raw([
        [
          2,
          raw([
            [1, 1],
            [5, raw([])],
          ]),
        ],
      ]),
    ],
    [
      'no outcome',
      raw([
        [1, raw([[4, Buffer.from('n1')]])],
        [2, raw([[1, 1]])],
      ]),
    ],
    [
      'two outcomes',
      raw([
        [1, raw([[4, Buffer.from('n1')]])],
        [
          2,
          raw([
            [1, 1],
            [4, raw([])],
            [5, raw([])],
          ]),
        ],
      ]),
    ],
    ['an empty node id', raw([[1, raw([])]])],
    ['malformed bytes', Buffer.from([0xff])],
  ])('with %s throw UnexpectedResponse', (_, bytes) => {
    expect(() => readResults(bytes)).toThrow(UnexpectedResponse);
  });

  it('throw no error but UnexpectedResponse when read from random bytes', () => {
    fc.assert(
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

it('the method and its field numbers match the proto file', () => {
  const service = PIPELINE_OPERATION.root.lookupService('fencepost.v1.LeaseService');
  const method = service.methods['Pipeline'];
  expect([method?.requestStream, method?.responseStream]).toEqual([true, true]);
  expect(PIPELINE_METHOD.path).toBe('/fencepost.v1.LeaseService/Pipeline');
  const operation = PIPELINE_OPERATION.root.lookupType('fencepost.v1.Operation');
  for (const type of PIPELINE_CALLS) expect(operation.fields[type]?.id).toBe(OPERATION_FIELDS[type]);
});
