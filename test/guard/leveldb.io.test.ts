/** Tests what is specific to the LevelDB guard. The conformance kit tests the rest. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { outcomeOf } from '../../src/guard/core/fenced.js';
import { type FencedData, type FencedLease, levelFence, type LevelFence } from '../../src/guard/leveldb.js';
import { viaJson } from './json.js';
import { lease, PROD } from './lease.js';
import { checkFenced } from './fenced-store.js';

let directory: string;
let db: ClassicLevel;
let fence: LevelFence<string, string>;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'fencepost-guard-'));
  await reopen();
});
afterEach(async () => {
  await db.close();
  await rm(directory, { recursive: true, force: true });
});

async function reopen(): Promise<void> {
  if ((db as ClassicLevel | undefined)?.status === 'open') await db.close();
  db = new ClassicLevel(directory);
  await db.open();
  fence = levelFence(db);
}

const encodings = () => ({ keyEncoding: () => db.keyEncoding() });

const put = (of: FencedLease, value: string, key = 'x') =>
  outcomeOf(
    fence.fenced(of, (data) => {
      data.put(key, value);
    }),
  );

test.each(['put', 'del'] as const)('the work cannot read a key after its own %s', async (change) => {
  await db.put('a', 'stored');
  const call = fence.fenced(lease(5), async (data) => {
    data[change]('a', 'changed');
    return data.get('a');
  });
  await expect(call).rejects.toMatchObject({ code: 'UNSAFE_USE' });
  expect(await db.get('a')).toBe('stored');
});

test('fenced keeps its promises', () =>
  checkFenced<FencedData<string, string>>({
    guard: fence,
    lower: (to) => levelFence(db).reset(to),
    write: (data, value) => {
      data.put('x', value);
    },
    read: () => db.get('x'),
  }));

test('readers of fenced overlap, and fail if a writer overtakes them', async () => {
  const reader = lease(5, { shared: true });
  expect(await fence.fenced(reader, () => fence.fenced(reader, () => 'both'))).toBe('both');
  await expect(fence.fenced(reader, () => put(lease(6), 'new'))).rejects.toThrow('stale');
});

describe('token order', () => {
  test('the first write of a domain sets the fence, which survives a reopen', async () => {
    expect(await put(lease(5), 'first')).toEqual({
      status: 'applied',
      value: undefined,
      earlierIncarnation: undefined,
    });
    await reopen();
    expect(await db.get('x')).toBe('first');
    expect(await fence.fence('orders/eu')).toEqual({
      token: 5n,
      issuer: 'fencepost:prod',
      incarnation: PROD.incarnation,
    });
  });

  test('a lower token is stale: its work is not called, and nothing changes', async () => {
    await put(lease(6), 'mine');
    let called = false;
    const outcome = await outcomeOf(
      fence.fenced(lease(5), () => {
        called = true;
      }),
    );
    expect(outcome).toEqual({ status: 'stale', fence: 6n });
    expect(called).toBe(false);
    expect(await db.get('x')).toBe('mine');
    expect((await fence.fence('orders/eu'))?.token).toBe(6n);
  });
});

test('allowIssuer tells whether the domain has a fence, and operator calls check their arguments', async () => {
  await put(lease(5), 'a');
  expect(await fence.allowIssuer('orders/eu', 'staging')).toBe(true);
  expect(await fence.allowIssuer('nobody/wrote', 'staging')).toBe(false);
  await expect(fence.allowIssuer('orders/eu', '')).rejects.toThrow('name of a cluster');
  await expect(fence.reset(lease(0))).rejects.toThrow('token');
});

describe('atomicity', () => {
  test('work that fails writes nothing and raises nothing', async () => {
    await put(lease(5), 'a');
    const failing = outcomeOf(
      fence.fenced(lease(6), (data) => {
        data.put('x', 'b');
        throw new Error('no paper');
      }),
    );
    await expect(failing).rejects.toThrow('no paper');
    expect(await db.get('x')).toBe('a');
    expect((await put(lease(5), 'c')).status).toBe('applied');
  });

  test('fence and data are in one synced batch', async () => {
    const batches: unknown[][] = [];
    const watched = levelFence<string, string>({
      ...encodings(),
      get: (...args: [string]) => db.get(...args),
      batch: (operations, options) => {
        batches.push([operations, options]);
        return Promise.resolve();
      },
    });
    await watched.fenced(lease(5), (data) => {
      data.put('x', 'a');
      data.del('y');
    });
    const text = { keyEncoding: 'utf8', valueEncoding: 'utf8' };
    expect(batches).toEqual([
      [
        [
          { type: 'put', key: 'x', value: 'a' },
          { type: 'del', key: 'y' },
          { type: 'put', key: '!fencepost!orders/eu', value: expect.any(String) as string, ...text },
        ],
        { sync: true },
      ],
    ]);
  });

  test('a batch that fails leaves the fence as it was', async () => {
    await put(lease(5), 'a');
    const broken = levelFence<string, string>({
      ...encodings(),
      get: (key: string, ...rest: []) => db.get(key, ...rest),
      batch: () => Promise.reject(new Error('disk is gone')),
    });
    await expect(
      broken.fenced(lease(6), (data) => {
        data.put('x', 'b');
      }),
    ).rejects.toThrow('disk is gone');
    expect((await put(lease(5), 'c')).status).toBe('applied');
  });

  test('when two holders race, no write of the lower token lands after one of the higher', async () => {
    // Each run appends its token to one log under the fence. The tokens in the log must never decrease.
    const append = (token: number) =>
      outcomeOf(
        fence.fenced(lease(token), async (data) => {
          const before = (await data.get('log')) ?? '';
          await Promise.resolve();
          data.put('log', `${before}${token},`);
        }),
      );
    for (let round = 0; round < 40; round++) {
      const [low, high] = [100 + 2 * round, 101 + 2 * round];
      const outcomes = await Promise.all([append(low), append(high), append(low), append(high), append(low)]);
      expect(outcomes.map(({ status }) => status)).toEqual(['applied', 'applied', 'stale', 'applied', 'stale']);
    }
    const tokens = ((await db.get('log')) ?? '')
      .split(',')
      .filter((text) => text !== '')
      .map(Number);
    expect(tokens).toHaveLength(120);
    expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
  });

  test('two guards over the same database or sublevel serialize their runs', async () => {
    for (const [first, second] of [
      [levelFence(db), levelFence(db)],
      [levelFence(db.sublevel('s')), levelFence(db.sublevel('s'))],
    ] as const) {
      const slow = outcomeOf(
        first.fenced(lease(5), async (data) => {
          await new Promise((resolve) => setImmediate(resolve));
          data.put('x', 'slow');
        }),
      );
      const quick = outcomeOf(
        second.fenced(lease(6), async (data) => {
          data.put('x', `${String(await data.get('x'))}, then quick`);
        }),
      );
      expect([(await slow).status, (await quick).status]).toEqual(['applied', 'applied']);
      expect((await first.fence('orders/eu'))?.token).toBe(6n);
    }
    expect(await db.get('x')).toBe('slow, then quick');
    expect(await db.sublevel('s').get('x')).toBe('slow, then quick');
  });
});

describe('several domains in one operation', () => {
  const both = (eu: number, us: number) => [lease(eu), lease(us, { domain: 'orders/us' })];

  test('all fences are checked and raised, or none', async () => {
    const move = (eu: number, us: number, value: string) =>
      outcomeOf(
        fence.fenced(both(eu, us), (data) => {
          data.put('eu', value);
          data.put('us', value);
        }),
      );
    expect((await move(5, 7, 'a')).status).toBe('applied');
    expect(await move(6, 6, 'b')).toEqual({ status: 'stale', fence: 7n });
    expect(await move(4, 8, 'c')).toEqual({ status: 'stale', fence: 5n });
    expect((await fence.fence('orders/eu'))?.token).toBe(5n);
    expect((await fence.fence('orders/us'))?.token).toBe(7n);
    expect([await db.get('eu'), await db.get('us')]).toEqual(['a', 'a']);
  });

  test('the operation needs at least one lease, and at most one per domain', async () => {
    await expect(fence.fenced([], () => undefined)).rejects.toThrow('at least one lease');
    await expect(fence.fenced([lease(5), lease(6)], () => undefined)).rejects.toThrow('only one lease per domain');
    await expect(fence.fenced([lease(5), lease(0, { domain: 'b' })], () => undefined)).rejects.toThrow(
      '(lease 2 of 2)',
    );
  });
});

describe('the handle', () => {
  test('throws after its run has ended', async () => {
    let kept: { put(key: string, value: string): void; get(key: string): Promise<string | undefined> } | undefined;
    await fence.fenced(lease(5), (data) => {
      kept = data;
    });
    expect(() => kept?.put('x', 'late')).toThrow('has ended');
    await expect(kept?.get('x')).rejects.toThrow('has ended');
  });

  test('of hanging work times out and does not block a successor', async () => {
    const impatient = levelFence(db, { workTimeoutMs: 20 });
    let late: (() => void) | undefined;
    const hanging = outcomeOf(
      impatient.fenced(lease(5), async (data) => {
        data.put('x', 'hung');
        await new Promise<void>((resolve) => {
          late = resolve;
        });
        data.put('x', 'late');
      }),
    );
    const next = outcomeOf(
      impatient.fenced(lease(6), (data) => {
        data.put('x', 'next');
      }),
    );
    await expect(hanging).rejects.toThrow('workTimeoutMs');
    expect((await next).status).toBe('applied');
    late?.();
    expect(await db.get('x')).toBe('next');
    expect(() => levelFence(db, { workTimeoutMs: 0 })).toThrow('workTimeoutMs');
  });

  test('cannot write to the fence keys', async () => {
    await expect(put(lease(5), 'x', '!fencepost!orders/eu')).rejects.toThrow('keys that begin with');
    const encodings = { keyEncoding: 'view', valueEncoding: 'view' };
    const bytes = new ClassicLevel<Uint8Array, Uint8Array>(join(directory, 'bytes'), encodings);
    await bytes.open();
    const key = new TextEncoder().encode('!fencepost!orders/eu');
    const guarded = levelFence(bytes);
    const attack = outcomeOf(
      guarded.fenced(lease(5), (data) => {
        data.del(key);
      }),
    );
    await expect(attack).rejects.toThrow('keys that begin with');
    const write = (token: number) =>
      outcomeOf(
        guarded.fenced(lease(token), (data) => {
          data.put(key.slice(3), key);
        }),
      );
    expect((await write(5)).status).toBe('applied');
    expect((await write(4)).status).toBe('stale');
    await bytes.close();
  });
});

describe('validation', () => {
  test('an invalid lease is rejected with every problem listed', async () => {
    const bad = { domain: 'a//b', token: 5, cluster: '', incarnation: 7 } as unknown as FencedLease;
    await expect(fence.fenced(bad, () => undefined)).rejects.toThrow(/domain.*token.*cluster.*incarnation/);
    await expect(fence.fenced(lease(0), () => undefined)).rejects.toThrow('token');
    await expect(fence.fenced(lease(2n ** 63n), () => undefined)).rejects.toThrow('token');
  });

  test('the lease of a semaphore slot is valid and has its own fence', async () => {
    expect((await put(lease(6, { domain: 'gpu#0' }), 'a')).status).toBe('applied');
    expect((await put(lease(5, { domain: 'gpu#1' }), 'b')).status).toBe('applied');
    expect((await put(lease(5, { domain: 'gpu#0' }), 'c')).status).toBe('stale');
    await expect(fence.fenced(lease(5, { domain: 'gpu#01' }), () => undefined)).rejects.toThrow('domain');
  });

  test.each([
    '',
    '{}',
    '{"token":"x","issuer":"fencepost:prod","incarnation":""}',
    '{"token":5,"issuer":"a","incarnation":"b"}',
  ])('a damaged fence rejects the write: %s', async (text) => {
    await db.put('!fencepost!orders/eu', text);
    await expect(put(lease(5), 'a')).rejects.toThrow('damaged');
    expect(await db.get('x')).toBeUndefined();
  });
});

test('a fence survives JSON.stringify', async () => {
  await fence.fenced(lease(5), () => undefined);
  expect(viaJson(await fence.fence('orders/eu'))).toMatchObject({ token: '5' });
});
