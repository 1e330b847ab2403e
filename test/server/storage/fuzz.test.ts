/**
 * Feeds corrupted bytes to the decoders of single records and files. Changed bytes must be rejected or decode to the
 * original value. Wrong contents with a valid checksum must be rejected or decode to a value that round-trips.
 */
// @module-tag extended
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { crc32c } from '../../../src/base/digest.js';
import { createRandom, nextInt } from '../../../src/base/random.js';
import type { Entry } from '../../../src/core/raft/types.js';
import { decodeIdentity, encodeIdentity, type Identity } from '../../../src/server/storage/format/identity.js';
import { decodeBlock, encodeBlock } from '../../../src/server/storage/format/log-block.js';
import {
  decodeMarkFile,
  encodeMarkSlot,
  MARK_SLOT_BYTES,
  MARK_SLOT_OFFSETS,
  type NumberedMark,
} from '../../../src/server/storage/format/mark.js';
import {
  decodeTableMeta,
  decodeHardState,
  decodePointer,
  encodeTableMeta,
  encodeHardState,
  encodePointer,
  sealGenesis,
  unsealGenesis,
} from '../../../src/server/storage/format/records.js';
import { CorruptBytes } from '../../../src/wire/codec/corrupt.js';
import * as any from '../../wire/arbitraries.js';
import { mutateBytes } from '../../wire/mutations.js';
import { expectSane } from '../../wire/sane.js';
import { sized } from '../../support/gate.js';

interface Sealed<T> {
  readonly values: fc.Arbitrary<T>;
  readonly encode: (value: T) => Uint8Array;
  readonly decode: (bytes: Uint8Array) => T;
  /** Gives changed bytes a valid checksum. */
  readonly seal: (bytes: Uint8Array) => Uint8Array;
  /** Whether equal values have equal lengths. A protobuf message may carry unknown fields, so its length varies. */
  readonly fixed: boolean;
}

const sealed = <T>(
  values: fc.Arbitrary<T>,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
  { seal = checksumAtEnd, fixed = true }: Partial<Pick<Sealed<T>, 'seal' | 'fixed'>> = {},
): Sealed<unknown> => ({ values, encode, decode, seal, fixed }) as unknown as Sealed<unknown>;

const vote = fc.option(any.member, { nil: undefined });
const hardState = fc.record({ write: any.count, term: any.count, vote });
const mark: fc.Arbitrary<NumberedMark> = fc.record({
  counter: any.count,
  write: any.count,
  term: any.count,
  vote,
  index: any.count,
  indexTerm: any.count,
  chain: any.uint32,
});
const common = { cluster: any.text, node: any.nodeId, directory: any.directoryId };
const identity: fc.Arbitrary<Identity> = fc.oneof(
  fc.record({ type: fc.constant('new' as const), ...common }),
  fc.record({ type: fc.constant('member' as const), ...common, incarnation: any.incarnation }),
);
interface Block {
  readonly first: number;
  readonly before: number;
  readonly entries: readonly Entry[];
}
const block: fc.Arbitrary<Block> = fc
  .record({ first: fc.integer({ min: 1, max: 2 ** 52 }), before: any.uint32 })
  .chain(({ first, before }) => any.entriesFrom(first).map((entries) => ({ first, before, entries })));

const records: Readonly<Record<string, Sealed<unknown>>> = {
  'hard state': sealed(hardState, encodeHardState, decodeHardState),
  Genesis: sealed(any.genesis, sealGenesis, unsealGenesis, { fixed: false }),
  pointer: sealed(any.count, encodePointer, decodePointer),
  'snapshot meta record': sealed(any.tableMeta, encodeTableMeta, decodeTableMeta, { fixed: false }),
  IDENTITY: sealed(identity, encodeIdentity, decodeIdentity, { seal: checksumInLastLine }),
  'log block': sealed(
    block,
    ({ first, before, entries }) => encodeBlock(first, before, entries).value,
    (bytes) => {
      const { first, before, entries } = decodeBlock(bytes, 'block');
      return { first, before, entries };
    },
    { seal: checksumOfBlock, fixed: false },
  ),
};

describe.each(Object.entries(records))('%s', (_name, { values, encode, decode, seal, fixed }) => {
  it('round-trips, and is rejected after any change', async () => {
    await fc.assert(
      fc.property(values, values, any.seeds, (value, other, list) => {
        const bytes = encode(value);
        expect(decode(bytes)).toEqual(value);
        for (const seed of list) {
          const wrong = mutateBytes(bytes, encode(other), createRandom(seed));
          if (isDeepStrictEqual(wrong, bytes) || isDeepStrictEqual(wrong, encode(other))) continue;
          expect(() => decode(wrong)).toThrow(CorruptBytes);
        }
      }),
      { numRuns: sized(8, 40) },
    );
  });

  it('is rejected or decodes to a valid value when wrong contents have a valid checksum', async () => {
    let refused = 0;
    await fc.assert(
      fc.property(values, values, any.seeds, (value, other, list) => {
        for (const seed of list) {
          const wrong = seal(mutateBytes(encode(value), encode(other), createRandom(seed)));
          let got: unknown;
          try {
            got = decode(wrong);
          } catch (error) {
            expect(error).toBeInstanceOf(CorruptBytes);
            refused++;
            continue;
          }
          expectSane(got, true);
          const written = encode(got);
          if (fixed) expect(written.length).toBe(wrong.length);
          const again = decode(written);
          if (!isDeepStrictEqual(again, got)) expect(again).toEqual(got);
        }
      }),
      { numRuns: sized(8, 40) },
    );
    expect(refused).toBeGreaterThan(50);
  });
});

describe('MARK', () => {
  it('is rejected or decodes to one of its two marks after any change', async () => {
    let refused = 0;
    await fc.assert(
      fc.property(mark, mark, any.seeds, (one, two, list) => {
        const file = new Uint8Array(MARK_SLOT_OFFSETS[1] + MARK_SLOT_BYTES);
        file.set(encodeMarkSlot(one), MARK_SLOT_OFFSETS[0]);
        file.set(encodeMarkSlot(two), MARK_SLOT_OFFSETS[1]);
        expect([one, two]).toContainEqual(decodeMarkFile(file));
        for (const seed of list) {
          const random = createRandom(seed);
          const wrong = Uint8Array.from(file);
          for (let times = nextInt(random, 1, 6); times > 0; times--) {
            const at = (MARK_SLOT_OFFSETS[nextInt(random, 0, 1)] ?? 0) + nextInt(random, 0, 80);
            wrong[at] = (wrong[at] ?? 0) ^ nextInt(random, 1, 255);
          }
          const cut = nextInt(random, 0, 9) === 0 ? wrong.subarray(0, nextInt(random, 0, wrong.length)) : wrong;
          try {
            expect([one, two]).toContainEqual(decodeMarkFile(cut));
          } catch (error) {
            if (!(error instanceof CorruptBytes)) throw error;
            refused++;
          }
        }
      }),
      { numRuns: sized(8, 40) },
    );
    expect(refused).toBeGreaterThan(20);
  });
});

function checksumAtEnd(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.from(bytes);
  if (copy.length >= 4) copy.writeUInt32BE(crc32c(copy.subarray(0, -4)), copy.length - 4);
  return Uint8Array.from(copy);
}

function checksumInLastLine(bytes: Uint8Array): Uint8Array {
  const text = Buffer.from(bytes).toString('latin1');
  const end = text.lastIndexOf('checksum ');
  if (end < 0) return bytes;
  const body = Buffer.from(text.slice(0, end), 'latin1');
  return Uint8Array.from(
    Buffer.concat([body, Buffer.from(`checksum ${crc32c(body).toString(16).padStart(8, '0')}\n`)]),
  );
}

/** Recomputes the checksum of a block. Bytes that cannot be split into entries keep their old checksum. */
function checksumOfBlock(bytes: Uint8Array): Uint8Array {
  const copy = Buffer.from(bytes);
  const end = copy.length - 4;
  if (end < 17) return bytes;
  let chain = copy.readUInt32BE(13);
  for (let at = 17; at < end;) {
    const next = at + 21 > end ? end + 1 : at + 21 + copy.readUInt32BE(at + 17);
    if (next > end) return bytes;
    chain = crc32c(copy.subarray(at, next), chain);
    at = next;
  }
  copy.writeUInt32BE(crc32c(copy.subarray(0, 17), chain), end);
  return Uint8Array.from(copy);
}
