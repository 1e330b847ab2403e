/**
 * Feeds corrupted bytes to every decoder of external input. A decoder must throw its documented error or return a
 * value that round-trips. It must not throw any other error, hang, or change a prototype.
 */
// @module-tag extended
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { crc32c } from '../../src/base/digest.js';
import { createRandom, nextInt } from '../../src/base/random.js';
import { CorruptBytes } from '../../src/wire/codec/corrupt.js';
import {
  decodeForwardedCall,
  decodeForwardedResult,
  encodeForwardedCall,
  encodeForwardedResult,
} from '../../src/wire/peer/forward.js';
import {
  decodeSnapshotResponse,
  decodeFrame,
  doneFrame,
  helloFrame,
  numberFrame,
  partFrame,
} from '../../src/wire/peer/frames.js';
import type { Frame } from '../../src/base/generated/internal.js';
import {
  decodeFormRequest,
  decodeFormResponse,
  decodeHello,
  encodeFormRequest,
  encodeFormResponse,
  encodeHello,
} from '../../src/wire/peer/hello.js';
import { decodeMessage, encodeMessage } from '../../src/wire/peer/message.js';
import { encodeCall, METHOD_OF } from '../../src/wire/public/methods.js';
import { parseRequest } from '../../src/wire/public/request-parse.js';
import { failureFromTrailers } from '../../src/wire/public/status.js';
import { UnexpectedResponse } from '../../src/wire/public/response-decode.js';
import { WATCH_METHOD } from '../../src/wire/public/watch.js';
import { decodeCommand, encodeCommand } from '../../src/wire/record/command.js';
import {
  decodeConfiguration,
  decodeGenesis,
  decodeSummary,
  encodeConfiguration,
  encodeGenesis,
  encodeSummary,
} from '../../src/wire/record/cluster.js';
import { decodeStateRecord, encodeStateRecord } from '../../src/wire/record/state.js';
import { chunkBytes, chunkOf } from '../support/chunks.js';
import * as any from './arbitraries.js';
import { answer, call, header, LIMITS } from './arbitrary-answers.js';
import { forwardedCall, forwardedResult } from './arbitrary-forwards.js';
import { watchMessage } from './arbitrary-watches.js';
import { mutateBytes, deeplyNested, mutateFields } from './mutations.js';
import { expectSane } from './sane.js';
import { made } from './reference.js';
import { sized } from '../support/gate.js';

interface Decoder<T> {
  readonly values: fc.Arbitrary<T>;
  readonly encode: (value: T) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => T;
  readonly refusal: new (...parameters: never[]) => Error;
  /** Whether strings are part of the state and must survive unchanged. Strings in responses are only displayed. */
  readonly texts: boolean;
  /** Returns the offset of the protobuf message, for bytes that have a prefix. */
  readonly from: (bytes: Uint8Array) => number;
  /** Repairs data that must match the message, such as a checksum, so that the mutation reaches the decoder. */
  readonly repair?: (bytes: Uint8Array) => Uint8Array;
}

const decoder = <T>(
  values: fc.Arbitrary<T>,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
  more: Partial<Decoder<T>> = {},
): Decoder<unknown> =>
  ({
    refusal: CorruptBytes,
    texts: true,
    from: () => 0,
    ...more,
    values,
    encode,
    decode,
  }) as unknown as Decoder<unknown>;

const lengthPrefixed = (key: Uint8Array, value: Uint8Array): Uint8Array =>
  Uint8Array.from([key.length >> 8, key.length, ...key, ...value]);

const endOfKey = (bytes: Uint8Array): number => 2 + (bytes[0] ?? 0) * 256 + (bytes[1] ?? 0);

const encodeFrame = ({ hello, parts, numbers }: Frame): Uint8Array =>
  Uint8Array.from(
    Buffer.concat([
      ...(hello === undefined ? [] : [helloFrame(hello)]),
      ...parts.map(partFrame),
      ...numbers.map(numberFrame),
    ]),
  );

/** Returns the bytes with the checksum recomputed for their body. */
function checksummed(bytes: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(bytes);
  if (copy.length >= 4) new DataView(copy.buffer).setUint32(0, crc32c(copy.subarray(4)));
  return copy;
}

const decoders: Readonly<Record<string, Decoder<unknown>>> = {
  command: decoder(any.command, encodeCommand, decodeCommand),
  configuration: decoder(any.configuration, encodeConfiguration, decodeConfiguration),
  'state record': decoder(
    any.stateRecord,
    (record) => {
      const { key, value } = encodeStateRecord(record);
      return lengthPrefixed(key, value);
    },
    (bytes) => decodeStateRecord(bytes.subarray(2, endOfKey(bytes)), bytes.subarray(endOfKey(bytes))),
    { from: endOfKey },
  ),
  'state summary': decoder(any.summary, encodeSummary, decodeSummary),
  genesis: decoder(any.genesis, encodeGenesis, decodeGenesis),
  message: decoder(any.message, encodeMessage, decodeMessage),
  chunk: decoder(any.chunk, chunkBytes, chunkOf, { from: () => 4, repair: checksummed }),
  hello: decoder(any.hello, encodeHello, decodeHello),
  'form request': decoder(any.formRequest, encodeFormRequest, decodeFormRequest),
  'form response': decoder(any.formResponse, encodeFormResponse, decodeFormResponse),
  'forwarded call': decoder(forwardedCall, encodeForwardedCall, decodeForwardedCall),
  'forwarded result': decoder(forwardedResult, encodeForwardedResult, decodeForwardedResult, { texts: false }),
  frame: decoder(
    fc.record({
      hello: fc.option(any.hello.map(encodeHello), { nil: undefined }),
      parts: fc.array(any.message.map(encodeMessage), { maxLength: 3 }),
      numbers: fc.array(any.count, { maxLength: 3 }),
    }),
    encodeFrame,
    (bytes) => decodeFrame(bytes, 'frame'),
  ),
  'end of a snapshot': decoder<number | undefined>(
    any.count,
    (value) => (value === undefined ? new Uint8Array(0) : doneFrame(value)),
    (bytes) => decodeSnapshotResponse(bytes).doneRequest,
  ),
  response: decoder(
    fc.record({ answer, header }),
    ({ answer: given, header: around }) => {
      const type = Object.keys(METHOD_OF).indexOf(given.type);
      const bytes = METHOD_OF[given.type].responseSerialize({ header: around, answer: given, version: '' });
      return Uint8Array.from([type, ...bytes]);
    },
    (bytes) => {
      const method = Object.values(METHOD_OF)[bytes[0] ?? 0] ?? METHOD_OF.get;
      const { answer: got, header: around } = method.responseDeserialize(Buffer.from(bytes.subarray(1)));
      return { answer: got, header: around } as never;
    },
    { from: () => 1, refusal: UnexpectedResponse, texts: false },
  ),
  'watch message': decoder(
    watchMessage,
    (message) => WATCH_METHOD.responseSerialize(message),
    (bytes) => {
      const { header: around, update } = WATCH_METHOD.responseDeserialize(Buffer.from(bytes));
      return { header: around, update: update ?? { type: 'progress' } };
    },
    { refusal: UnexpectedResponse, texts: false },
  ),
};

/** Checks that the bytes are rejected, or decode to a value that round-trips. */
function judge({ decode, encode, refusal, texts }: Decoder<unknown>, bytes: Uint8Array): 'refused' | 'read' {
  let value: unknown;
  try {
    value = decode(bytes);
  } catch (error) {
    expect(error).toBeInstanceOf(refusal);
    return 'refused';
  }
  expectSane(value, texts);
  const again = decode(encode(value));
  if (!isDeepStrictEqual(again, value)) expect(again).toEqual(value);
  return 'read';
}

function mutated(one: Decoder<unknown>, bytes: Uint8Array, other: Uint8Array, seed: number): Uint8Array {
  const random = createRandom(seed);
  let wrong = bytes;
  for (let times = nextInt(random, 1, 3); times > 0; times--) {
    const from = nextInt(random, 0, 3) === 0 ? undefined : one.from(wrong);
    if (from === undefined) wrong = mutateBytes(wrong, other, random);
    else wrong = Uint8Array.from([...wrong.subarray(0, from), ...mutateFields(wrong.subarray(from), random)]);
  }
  return one.repair !== undefined && nextInt(random, 0, 9) > 0 ? one.repair(wrong) : wrong;
}

/** Messages that are nested deeply enough to overflow the stack of a recursive decoder. */
const NESTED = deeplyNested(100_000);
const seeds = fc.integer({ min: 0, max: 2 ** 32 - 1 });

describe.each(Object.entries(decoders))('%s', (_name, one) => {
  it('is rejected or decodes to a valid value when corrupted', async () => {
    const count = { refused: 0, read: 0 };
    await fc.assert(
      fc.property(one.values, one.values, fc.array(seeds, { minLength: 10, maxLength: 10 }), (value, other, list) => {
        for (const seed of list) count[judge(one, mutated(one, one.encode(value), one.encode(other), seed))]++;
      }),
      { numRuns: sized(6, 30) },
    );
    // Both outcomes must be common, or the mutations would test little.
    expect(count.refused).toBeGreaterThan(sized(4, 20));
    expect(count.read).toBeGreaterThan(sized(4, 20));
  });

  it('is rejected or decodes to a valid value when deeply nested', async () => {
    await fc.assert(
      fc.property(one.values, (value) => {
        const bytes = one.encode(value);
        for (const nested of NESTED) {
          const wrong = Uint8Array.from(Buffer.concat([bytes.subarray(0, one.from(bytes)), nested]));
          judge(one, one.repair === undefined ? wrong : one.repair(wrong));
        }
      }),
      { numRuns: 2 },
    );
  });
});

/** Random mutation rarely reaches these edge cases. */
describe('a decoder', () => {
  it('rejects an entry whose index exceeds 2^53 - 1', () => {
    const member = { node: 'n1', directory: 'a'.repeat(32) };
    const after = (index: number): Uint8Array =>
      made('CoreMessage', {
        ...{ from: member, to: member, term: 1 },
        append: { prev: { index, term: 1 }, entries: [{ term: 1, kind: 1 }], commit: 0, request: 1 },
      });
    expect(decodeMessage(after(2 ** 53 - 3))).toMatchObject({ entries: [{ index: 2 ** 53 - 2 }] });
    expect(() => decodeMessage(after(2 ** 53 - 1))).toThrow(CorruptBytes);
  });

  it('rejects a request id in upper case', () => {
    const command = (requestId: string): Uint8Array =>
      made('Command', { format: 1, withdraw: { domain: 'a', requestId, owner: '' } });
    const id = '123e4567-e89b-42d3-a456-426614174000';
    expect(decodeCommand(command(id))).toMatchObject({ requestId: id });
    expect(() => decodeCommand(command(id.toUpperCase()))).toThrow(CorruptBytes);
  });
});

describe('a request', () => {
  const types = Object.keys(METHOD_OF) as (keyof typeof METHOD_OF)[];

  it('is rejected or parses to a call within all limits when corrupted', async () => {
    const count = { problems: 0, read: 0 };
    await fc.assert(
      fc.property(call, call, fc.array(seeds, { minLength: 10, maxLength: 10 }), (made, other, list) => {
        for (const seed of list) {
          const random = createRandom(seed);
          const bytes =
            nextInt(random, 0, 3) === 0 ? mutateBytes(encodeCall(made), encodeCall(other), random) : undefined;
          const method = METHOD_OF[nextInt(random, 0, 9) === 0 ? other.type : made.type];
          const wrong = Buffer.from(bytes ?? mutateFields(encodeCall(made), random));
          const parsed = parseRequest(method.requestDeserialize(wrong), LIMITS);
          if ('problems' in parsed) {
            expect(parsed.problems.length).toBeGreaterThan(0);
            count.problems++;
            continue;
          }
          const { ok } = parsed;
          count.read++;
          expectSane(ok, true);
          if (ok.type === 'acquire' && ok.requestId === undefined) continue;
          const again = method.requestDeserialize(encodeCall(ok as never));
          expect(parseRequest(again, LIMITS)).toEqual(parsed);
        }
      }),
      { numRuns: sized(20, 100) },
    );
    expect(count.problems).toBeGreaterThan(50);
    expect(count.read).toBeGreaterThan(50);
  });

  it('is rejected or parses to a call when deeply nested', () => {
    for (const type of types) {
      for (const bytes of NESTED) {
        const parsed = parseRequest(METHOD_OF[type].requestDeserialize(Buffer.from(bytes)), LIMITS);
        expect('ok' in parsed || parsed.problems.length > 0).toBe(true);
      }
    }
  });
});

describe('metadata with keys from Object.prototype', () => {
  const names = ['__proto__', 'constructor', 'hasOwnProperty', 'toString', 'valueOf'];
  const metadata = names.toSorted().map((name) => [name, 'x'] as const);

  it.each(['acquire', 'command'])('round-trips and pollutes no prototype: %s', async (kind) => {
    await fc.assert(
      fc.property(any.command, call, (command, made) => {
        if (kind === 'command' && command.type === 'acquire') {
          const given = { ...command, metadata };
          expect(decodeCommand(encodeCommand(given))).toEqual(given);
        } else if (kind === 'acquire' && made.type === 'acquire') {
          const given = { ...made, metadata };
          const method = METHOD_OF.acquire;
          expect(parseRequest(method.requestDeserialize(encodeCall(given)), LIMITS)).toEqual({ ok: given });
        } else fc.pre(false);
      }),
      { numRuns: sized(2, 5) },
    );
    expect(({} as Record<string, unknown>)['x']).toBeUndefined();
    expect(Object.keys(Object.prototype)).toEqual([]);
    expect(Object.getPrototypeOf(Object.prototype)).toBeNull();
  });
});

describe('trailers', () => {
  it('with arbitrary values decode to a valid failure or to none', async () => {
    const text = fc.oneof(
      fc.string(),
      fc.constantFrom('__proto__', 'toString', '-1', '1e9', '9007199254740993', '99999999999999999999', 'not-done'),
    );
    const value = fc.oneof(text, fc.uint8Array({ maxLength: 8 }));
    await fc.assert(
      fc.property(fc.array(value, { minLength: 4, maxLength: 4 }), fc.nat(4), (values, absent) => {
        const keys = ['fencepost-reason', 'fencepost-outcome', 'retry-delay-ms', 'fencepost-revision'];
        const got = failureFromTrailers('m', {
          get: (key) => {
            const at = keys.indexOf(key);
            const found = at === absent ? undefined : values[at];
            return found === undefined ? [] : [found];
          },
        });
        if (got === undefined) return;
        expect(Number.isSafeInteger(got.retryDelayMs) && got.retryDelayMs >= 0).toBe(true);
        expect(['not-done', 'unknown']).toContain(got.failure.outcome);
        expect(Number.isSafeInteger(got.failure.revision ?? 0)).toBe(true);
        if (got.failure.outcome === 'not-done') expect(values[1]).toBe('not-done');
      }),
    );
  });
});

it('a force-release whose cool_down is stored as false round-trips', () => {
  const fields = { domain: 'd', token: 1, note: '', by: 'a', skippedWaiters: [], atUnixMs: 0, coolDown: true };
  const bytes = encodeCommand({ type: 'forceRelease', ...fields } as never);
  const command = decodeCommand(bytes.with(-1, 0));
  expect(decodeCommand(encodeCommand(command))).toEqual(command);
});
