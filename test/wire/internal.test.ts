// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CorruptBytes } from '../../src/wire/codec/corrupt.js';
import {
  decodeFormRequest,
  decodeFormResponse,
  decodeHello,
  encodeFormRequest,
  encodeFormResponse,
  encodeHello,
} from '../../src/wire/peer/hello.js';
import { decodeMessage, encodeMessage } from '../../src/wire/peer/message.js';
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
import { sized } from '../support/gate.js';

interface Codec<T> {
  readonly values: fc.Arbitrary<T>;
  readonly encode: (value: T) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => unknown;
}

const codec = <T>(
  values: fc.Arbitrary<T>,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => unknown,
): Codec<unknown> => ({ values, encode: encode as (value: unknown) => Uint8Array, decode });

const codecs: Readonly<Record<string, Codec<unknown>>> = {
  command: codec(any.command, encodeCommand, decodeCommand),
  configuration: codec(any.configuration, encodeConfiguration, decodeConfiguration),
  record: codec(
    any.stateRecord,
    (record) => {
      const { key, value } = encodeStateRecord(record);
      return Uint8Array.from([key.length >> 8, key.length, ...key, ...value]);
    },
    (bytes) => {
      const end = 2 + (bytes[0] ?? 0) * 256 + (bytes[1] ?? 0);
      return decodeStateRecord(bytes.subarray(2, end), bytes.subarray(end));
    },
  ),
  summary: codec(any.summary, encodeSummary, decodeSummary),
  genesis: codec(any.genesis, encodeGenesis, decodeGenesis),
  message: codec(any.message, encodeMessage, decodeMessage),
  chunk: codec(any.chunk, chunkBytes, chunkOf),
  hello: codec(any.hello, encodeHello, decodeHello),
  formRequest: codec(any.formRequest, encodeFormRequest, decodeFormRequest),
  formResponse: codec(any.formResponse, encodeFormResponse, decodeFormResponse),
};

/** Returns the decoded value, or undefined if the decoder throws. The only error allowed is CorruptBytes. */
function decoded(decode: (bytes: Uint8Array) => unknown, bytes: Uint8Array): unknown {
  try {
    return decode(bytes);
  } catch (error) {
    expect(error).toBeInstanceOf(CorruptBytes);
    return undefined;
  }
}

describe.each(Object.entries(codecs))('%s', (_name, { values, encode, decode }) => {
  it('round-trips', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        expect(decode(encode(value))).toEqual(value);
      }),
      { numRuns: sized(25, 100) },
    );
  });

  it('is read from bytes in the middle of a larger buffer', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        const bytes = encode(value);
        const larger = new Uint8Array(bytes.length + 10);
        larger.set(bytes, 5);
        expect(decode(larger.subarray(5, 5 + bytes.length))).toEqual(value);
      }),
      { numRuns: sized(4, 20) },
    );
  });

  it('is rejected or decodes to a valid value when truncated anywhere', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        const bytes = encode(value);
        for (let length = 0; length < bytes.length; length++) {
          const got = decoded(decode, bytes.subarray(0, length));
          if (got !== undefined) expect(decode(encode(got))).toEqual(got);
        }
      }),
      { numRuns: sized(3, 15) },
    );
  });

  it('is rejected or decodes to a valid value when bits are flipped', async () => {
    await fc.assert(
      fc.property(
        values,
        fc.array(fc.tuple(fc.nat(), fc.integer({ min: 1, max: 255 })), { minLength: 1 }),
        (value, flips) => {
          const bytes = Uint8Array.from(encode(value));
          for (const [at, mask] of flips) {
            const index = at % bytes.length;
            bytes[index] = (bytes[index] ?? 0) ^ mask;
            const got = decoded(decode, bytes);
            if (got !== undefined) expect(decode(encode(got))).toEqual(got);
          }
        },
      ),
      { numRuns: sized(60, 300) },
    );
  });

  it('throws no error but CorruptBytes when decoded from random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        decoded(decode, bytes);
      }),
      { numRuns: sized(60, 300) },
    );
  });
});
