/** Requests with too many elements are rejected before the decoder sees them. */
import protobuf from 'protobufjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { LIST_LIMITS } from '../../../src/wire/public/elements.js';
import type { MessageType } from '../../../src/wire/codec/message.js';
import { METHOD_OF } from '../../../src/wire/public/methods.js';
import { PIPELINE_METHOD, readOperations } from '../../../src/wire/public/pipeline.js';
import { parseRequest } from '../../../src/wire/public/request-parse.js';

const TTLS = { minTtlMs: 1, maxTtlMs: 1_000, defaultTtlMs: 1 };

const field = (number: number, ...parts: Buffer[]): Buffer =>
  Buffer.from(
    protobuf.Writer.create()
      .uint32((number << 3) | 2)
      .bytes(Buffer.concat(parts))
      .finish(),
  );
const times = (count: number, bytes: Buffer): Buffer => Buffer.alloc(count * bytes.length, bytes);
const empty = (number: number, count = 500_000): Buffer => times(count, field(number));
const operation = (id: number, body: Buffer): Buffer => field(1, Buffer.of(8, id), body);

afterEach(() => vi.restoreAllMocks());

describe('a unary request', () => {
  it.each([
    ['renew', empty(1), 'leases has 500000 elements; it must have 1 to 1000'],
    // The decoder takes this tag for a lease, although its wire type says integer.
    ['renew', times(500_000, Buffer.of(8, 0)), 'leases has 500000 elements'],
    ['acquire', empty(6), 'metadata has 500000 entries'],
    ['changeLimits', field(4, empty(1)), 'prefix_quotas.quotas must have at most 100 prefixes'],
    ['changeLimits', times(5_000, field(4, empty(1, 100))), 'most of them are empty'],
    ['release', empty(1), 'most of them are empty'],
    ['verify', empty(1), 'most of them are empty'],
    ['changeMembers', empty(1), 'most of them are empty'],
  ] as const)('%s with half a million elements is not decoded (%#)', (type, bytes, fault) => {
    const read = vi.spyOn(METHOD_OF[type].request, 'read');
    const parsed = parseRequest(METHOD_OF[type].requestDeserialize(bytes), TTLS);
    expect(read).not.toHaveBeenCalled();
    expect(parsed).toEqual({ problems: [expect.stringContaining(fault)] });
  });
});

describe('a pipeline message', () => {
  it.each([
    [empty(1), 'operations has 500000 elements; it must have 1 to 1000'],
    [times(500, operation(1, field(4, empty(1, 1_000)))), 'most of them are empty'],
  ])('with half a million elements in all is rejected (%#)', (bytes, fault) => {
    expect(() => readOperations(bytes)).toThrow(fault);
  });

  it.each([
    [field(4, empty(1)), 'leases has 500000 elements'],
    [field(3, empty(6)), 'metadata has 500000 entries'],
    [empty(5), 'most of them are empty'],
  ])('fails only the operation that has too many elements (%#)', (body, fault) => {
    const good = field(6, field(1, Buffer.from('d')));
    expect(readOperations(Buffer.concat([operation(1, good), operation(2, body), operation(3, good)]))).toMatchObject([
      { id: 1, request: { type: 'withdraw' } },
      { id: 2, request: undefined, problem: expect.stringContaining(fault) as string },
      { id: 3, request: { type: 'withdraw' } },
    ]);
  });

  it('of 1 MiB with the smallest valid elements is decoded', () => {
    const entries = Array.from({ length: 128 }, (_, key) => field(6, field(1, Buffer.of(key))));
    const operations = readOperations(times(1_000, operation(1, field(3, ...entries))));
    expect(operations.filter(({ request }) => request !== undefined)).toHaveLength(1_000);
  });
});

it('every repeated or map field of a request has a limit', () => {
  const lists = new Map<object, string>();
  const visit = ({ name, fields }: MessageType): void => {
    for (const field of fields) {
      if (field.many !== undefined) lists.set(field, name);
      // The counter can skip neither packed numbers nor a map of other values.
      if (field.many !== undefined && field.kind !== 'string')
        expect([field.many, field.kind]).toEqual(['list', 'message']);
      if (field.kind === 'message') visit(field.type());
    }
  };
  for (const { request } of [...Object.values(METHOD_OF), PIPELINE_METHOD]) visit(request);
  expect([...lists.values()].sort()).toEqual([...Object.keys(LIST_LIMITS), 'fencepost.v1.PipelineRequest'].sort());
});
