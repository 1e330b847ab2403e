/**
 * Loads databases with corrupted keys and values. A log must load completely, load shorter or be rejected, and must
 * never hold a wrong entry. A table must load completely or be rejected.
 */
// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createRandom, nextInt, type Random } from '../../../src/base/random.js';
import type { StateRecord } from '../../../src/core/lease/types.js';
import type { Entry } from '../../../src/core/raft/types.js';
import type { Database } from '../../../src/server/storage/database.js';
import { blockKey, firstOfBlockKey, metaKey, POINTER_KEY, tableKey } from '../../../src/server/storage/format/keys.js';
import { encodeBlock } from '../../../src/server/storage/format/log-block.js';
import {
  type ChainPosition,
  type TableMeta,
  encodeTableMeta,
  encodePointer,
} from '../../../src/server/storage/format/records.js';
import { loadLog } from '../../../src/server/storage/load-log.js';
import { loadTable } from '../../../src/server/storage/load-table.js';
import { TableSum } from '../../../src/server/storage/table-sum.js';
import { CorruptBytes } from '../../../src/wire/codec/corrupt.js';
import { encodeStateRecord } from '../../../src/wire/record/state.js';
import * as any from '../../wire/arbitraries.js';
import { mutateBytes } from '../../wire/mutations.js';
import { sized } from '../../support/gate.js';

describe('the log', () => {
  it('is rejected or loads intact when one value is changed, swapped or added', async () => {
    let refused = 0;
    await fc.assert(
      fc.property(fc.nat(2 ** 31), any.seeds, async (logSeed, list) => {
        const { compactionPoint, values, entries } = randomLog(createRandom(logSeed));
        expect((await loadLog(databaseOf(values), compactionPoint)).entries).toEqual(entries);
        for (const seed of list) {
          const wrong = changedLog(values, compactionPoint, createRandom(seed));
          const got = await refusedOr(loadLog(databaseOf(wrong), compactionPoint));
          if (got === undefined) refused++;
          else expect(got.entries).toEqual(entries);
        }
      }),
      { numRuns: sized(8, 40) },
    );
    expect(refused).toBeGreaterThan(sized(60, 300));
  });

  it('is rejected, loads intact or ends with a wrong chain value when one value is missing', async () => {
    const outcomes = { refused: 0, byChain: 0 };
    await fc.assert(
      fc.property(fc.nat(2 ** 31), async (logSeed) => {
        const { compactionPoint, values, entries, last } = randomLog(createRandom(logSeed));
        for (const lost of values.keys()) {
          const rest = new Map([...values].filter(([key]) => key !== lost));
          const got = await refusedOr(loadLog(databaseOf(rest), compactionPoint));
          if (got === undefined) outcomes.refused++;
          // MARK holds the last entry's chain value, and a start rejects a log with a different one.
          else if (got.index.at(last.index)?.chain !== last.chain) outcomes.byChain++;
          else expect(got.entries).toEqual(entries);
        }
      }),
      { numRuns: sized(40, 200) },
    );
    for (const count of Object.values(outcomes)) expect(count).toBeGreaterThan(20);
  });

  it('rejects or ignores an empty block under an arbitrary key', async () => {
    const { value } = encodeBlock(5, 0, []);
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 0, maxLength: 12 }), async (tail) => {
        const key = Uint8Array.of(3, ...tail);
        const got = await refusedOr(loadLog(databaseOf(new Map([[hex(key), value]])), { index: 4, term: 1, chain: 0 }));
        if (got === undefined) return;
        expect(got.entries).toEqual([]);
        expect(firstOfBlockKey(key)).toBeLessThanOrEqual(5);
      }),
    );
  });
});

describe('the table', () => {
  it('is rejected or loads intact when one key or value is changed, lost, swapped or added', async () => {
    let refused = 0;
    await fc.assert(
      fc.property(
        any.tableMeta,
        fc.array(any.stateRecord, { minLength: 1, maxLength: 6 }),
        any.seeds,
        async (meta, all, list) => {
          const written = [...new Map(all.map((record) => [hex(encodeStateRecord(record).key), record])).values()];
          const values = tableOf(meta, written);
          const whole = await loadTable(databaseOf(values));
          expect(sorted(whole.records)).toEqual(sorted(written));
          for (const seed of list) {
            const wrong = changedTable(values, createRandom(seed));
            const got = await refusedOr(loadTable(databaseOf(wrong)));
            if (got === undefined) refused++;
            else expect([got.meta, got.records]).toEqual([whole.meta, whole.records]);
          }
        },
      ),
      { numRuns: sized(8, 40) },
    );
    expect(refused).toBeGreaterThan(sized(60, 300));
  });
});

/** Values by the hex digits of their keys. */
type Values = ReadonlyMap<string, Uint8Array>;

/** Returns a fake database with only the methods that loading uses. */
function databaseOf(values: Values): Database {
  const ordered = [...values].sort(([left], [right]) => (left < right ? -1 : 1));
  const part: Pick<Database, 'get' | 'iterator' | 'snapshot'> = {
    get: (key) => Promise.resolve(values.get(hex(key))),
    snapshot: () => ({ close: () => Promise.resolve() }),
    iterator({ gte, lt }) {
      const entries = ordered
        .filter(([key]) => key >= hex(gte) && key < hex(lt))
        .map(([key, value]): [Uint8Array, Uint8Array] => [unhex(key), value]);
      return {
        nextv: (size) => Promise.resolve(entries.splice(0, size)),
        close: () => Promise.resolve(),
        async *[Symbol.asyncIterator]() {
          for (const entry of entries) yield await Promise.resolve(entry);
        },
      };
    },
  };
  return part as Database;
}

/** Builds a log from several writes, some of which replace its tail. */
function randomLog(random: Random): {
  compactionPoint: ChainPosition;
  values: Values;
  entries: readonly Entry[];
  last: { index: number; chain: number };
} {
  const compactionPoint = { index: nextInt(random, 0, 9), term: 1, chain: nextInt(random, 0, 2 ** 31) };
  const values = new Map<string, Uint8Array>();
  const entries: Entry[] = [];
  const chains: number[] = [];
  for (let write = nextInt(random, 1, 6), term = 1; write > 0; write--) {
    const keep = nextInt(random, 0, 3) === 0 ? nextInt(random, 0, entries.length) : entries.length;
    if (keep < entries.length) term++;
    for (const key of values.keys()) if (key > hex(blockKey(compactionPoint.index + keep + 1))) values.delete(key);
    entries.length = chains.length = keep;
    const first = compactionPoint.index + keep + 1;
    const added = Array.from({ length: nextInt(random, 1, 4) }, (_, at): Entry => {
      const payload = Uint8Array.from({ length: nextInt(random, 0, 12) }, () => nextInt(random, 0, 255));
      return { index: first + at, term, kind: payload.length === 0 ? 'noop' : 'command', payload };
    });
    const { value, chains: more } = encodeBlock(first, chains.at(-1) ?? compactionPoint.chain, added);
    values.set(hex(blockKey(first)), value);
    entries.push(...added);
    chains.push(...more);
  }
  return {
    compactionPoint,
    values,
    entries,
    last: { index: compactionPoint.index + entries.length, chain: chains.at(-1) ?? compactionPoint.chain },
  };
}

function changedLog(values: Values, compactionPoint: ChainPosition, random: Random): Values {
  const keys = [...values.keys()];
  const key = keys[nextInt(random, 0, keys.length - 1)] ?? '';
  const other = keys[nextInt(random, 0, keys.length - 1)] ?? '';
  const [value, another] = [values.get(key) ?? new Uint8Array(0), values.get(other) ?? new Uint8Array(0)];
  const wrong = new Map(values);
  switch (nextInt(random, 0, 3)) {
    case 0:
      wrong.set(key, another);
      wrong.set(other, value);
      break;
    case 1:
      wrong.set(hex(blockKey(compactionPoint.index + nextInt(random, 0, 20))), value);
      break;
    default:
      wrong.set(key, mutateBytes(value, another, random));
  }
  return wrong;
}

function tableOf(meta: TableMeta, all: readonly StateRecord[]): Values {
  const prefix = 7;
  const sum = new TableSum();
  const values = new Map<string, Uint8Array>();
  for (const record of all) {
    const { key, value } = encodeStateRecord(record);
    sum.put(key, value);
    values.set(hex(tableKey(prefix, key)), value);
  }
  values.set(hex(POINTER_KEY), encodePointer(prefix));
  values.set(hex(metaKey(prefix)), encodeTableMeta({ ...meta, prefix, count: sum.count, sum: sum.sum }));
  return values;
}

function changedTable(values: Values, random: Random): Values {
  const keys = [...values.keys()];
  const key = keys[nextInt(random, 0, keys.length - 1)] ?? '';
  const other = keys[nextInt(random, 0, keys.length - 1)] ?? '';
  const [value, another] = [values.get(key) ?? new Uint8Array(0), values.get(other) ?? new Uint8Array(0)];
  const wrong = new Map(values);
  switch (nextInt(random, 0, 4)) {
    case 0:
      wrong.delete(key);
      break;
    case 1:
      wrong.set(key, another);
      wrong.set(other, value);
      break;
    case 2:
      wrong.delete(key);
      wrong.set(hex(mutateBytes(unhex(key), unhex(other), random)), value);
      break;
    default:
      wrong.set(key, mutateBytes(value, another, random));
  }
  return wrong;
}

async function refusedOr<T>(promise: Promise<T>): Promise<T | undefined> {
  try {
    return await promise;
  } catch (error) {
    expect(error).toBeInstanceOf(CorruptBytes);
    return undefined;
  }
}

function sorted(all: readonly StateRecord[]): readonly StateRecord[] {
  const key = (record: StateRecord): string => hex(encodeStateRecord(record).key);
  return all.toSorted((left, right) => (key(left) < key(right) ? -1 : 1));
}

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

const unhex = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'hex'));
