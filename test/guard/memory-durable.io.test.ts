import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, rmdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Barrier } from '../../src/guard/conformance/check.js';
import { outcomeOf } from '../../src/guard/core/fenced.js';
import {
  createFenceFile,
  type DurableMemoryFence,
  durableMemoryFence,
  type Fence,
  fenceFile,
  type FenceStore,
  memoryFence,
} from '../../src/guard/memory.js';
import { temporaryFolder } from '../support/cleanup.js';
import { D, lease, PROD } from './lease.js';

const SIX: Fence = { token: 6n, issuer: 'fencepost:prod', incarnation: PROD.incarnation };

describe('a durable in-process guard', () => {
  const mockStore = (fence = SIX) => ({
    load: () => new Map([[D, fence]]),
    save: vi.fn<FenceStore['save']>(),
    close: vi.fn(),
  });

  it('saves each token once, even a loaded one, and no stale one', async () => {
    const store = mockStore();
    const guard = await durableMemoryFence({}, store);
    for (const token of [5, 6, 6, 7, 7, 6]) await outcomeOf(guard.fenced(lease(token), () => undefined));
    expect(store.save.mock.calls.map(([fences]) => fences.get(D)?.token)).toEqual([6n, 7n]);
  });

  it('runs no work until a save succeeds, however often the token is repeated', async () => {
    const [store, work] = [mockStore(), vi.fn()];
    const guard = await durableMemoryFence({}, store);
    store.save.mockRejectedValue(new Error('disk full'));
    await expect(guard.fenced(lease(7), work)).rejects.toThrow('orders/eu may not have been stored: disk full');
    await expect(guard.fenced(lease(7), work)).rejects.toThrow('disk full');
    expect(work).not.toHaveBeenCalled();
    store.save.mockReset();
    await guard.fenced(lease(7), work);
    expect(work).toHaveBeenCalledOnce();
  });

  it('saves again after a failed reset, which may have lowered the stored fence', async () => {
    const store = mockStore();
    const guard = await durableMemoryFence({}, store);
    await guard.fenced(lease(6), () => undefined);
    store.save.mockRejectedValueOnce(new Error('sync failed'));
    await expect(guard.reset(lease(2))).rejects.toThrow('sync failed');
    await guard.fenced(lease(6), () => undefined);
    expect(store.save).toHaveBeenLastCalledWith(new Map([[D, SIX]]));
  });

  it('times out on a hung save, never runs its work, and lets no later save overtake it', async () => {
    const [store, work, barrier] = [mockStore(), vi.fn(), new Barrier()];
    const guard = await durableMemoryFence({}, store, { workTimeoutMs: 5 });
    store.save.mockImplementationOnce(barrier.pass);
    await expect(guard.fenced(lease(7), work)).rejects.toThrow('workTimeoutMs');
    const next = outcomeOf(guard.fenced(lease(8), () => undefined));
    await nextTurn();
    expect(store.save).toHaveBeenCalledOnce();
    barrier.open();
    expect((await next).status).toBe('applied');
    expect(work).not.toHaveBeenCalled();
  });

  it('closes the store after the effects in flight, and starts no more work', async () => {
    const [store, barrier] = [mockStore(), new Barrier()];
    const guard = await durableMemoryFence({}, store);
    await barrier.reached(outcomeOf(guard.fenced(lease(6), (act) => act(barrier.pass))));
    const closed = guard.close();
    await nextTurn();
    expect(store.close).not.toHaveBeenCalled();
    barrier.open();
    await Promise.all([closed, guard.close()]);
    expect(store.close).toHaveBeenCalledOnce();
    await expect(guard.fenced(lease(6), () => undefined)).rejects.toThrow('closed');
  });

  it('must be the only guard of its resource', async () => {
    const [durable, plain] = [{}, {}];
    await durableMemoryFence(durable, mockStore());
    memoryFence(plain);
    expect(() => memoryFence(durable)).toThrow('already has a guard');
    for (const each of [durable, plain])
      await expect(durableMemoryFence(each, mockStore())).rejects.toThrow('already has a guard');
  });

  it('rejects an invalid store or fence, and leaves the resource free', async () => {
    const [device, store] = [{}, mockStore({ ...SIX, token: 6 as never })];
    await expect(durableMemoryFence(device, 'path' as never)).rejects.toThrow('pass fenceFile(path)');
    await expect(durableMemoryFence(device, store)).rejects.toThrow('invalid fence for orders/eu');
    expect(store.close).toHaveBeenCalledOnce();
    await durableMemoryFence(device, mockStore());
  });
});

describe('a fence file', () => {
  /** Stored data must keep opening, so never change this file. */
  const FROZEN = readFileSync('test/guard/fixtures/format-1.fences');

  /** The path has a missing folder, and on Linux it is too long for a socket. */
  async function created(): Promise<string> {
    const file = join(temporaryFolder(), 'x'.repeat(process.platform === 'linux' ? 120 : 1), 'f');
    await createFenceFile(file);
    return file;
  }

  async function open(file: string): Promise<DurableMemoryFence<object>> {
    const guard = await durableMemoryFence({}, fenceFile(file));
    onTestFinished(() => guard.close());
    return guard;
  }

  it('reads and writes format 1', async () => {
    const file = await created();
    writeFileSync(file, FROZEN);
    const guard = await open(file);
    expect(guard.fence('__proto__')).toEqual({ token: 7n, issuer: 'etcd:prod', incarnation: 'é\n' });
    expect((await outcomeOf(guard.fenced(lease(2n ** 63n - 2n), () => undefined))).status).toBe('stale');
    expect((await outcomeOf(guard.fenced(lease(2n ** 63n - 1n), () => undefined))).status).toBe('applied');
    expect(readFileSync(file)).toEqual(FROZEN);
  });

  it('is an error if it is truncated or has a flipped bit at any byte, or has a later format', async () => {
    const file = await created();
    for (const [at, byte] of FROZEN.entries()) {
      for (const damaged of [FROZEN.subarray(0, at), FROZEN.with(at, byte ^ (1 << (at % 8)))]) {
        writeFileSync(file, damaged);
        await expect(open(file)).rejects.toThrow('is damaged');
      }
    }
    const later = 'fencepost-fences 2\n';
    writeFileSync(file, `${later}sha256 ${createHash('sha256').update(later).digest('hex')}\n`);
    await expect(open(file)).rejects.toThrow('upgrade Fencepost');
  });

  it('is neither created by opening nor replaced by creating', async () => {
    const file = await created();
    for (const path of [`${file}2`, `${file}2/f`]) await expect(open(path)).rejects.toThrow('does not exist');
    await expect(createFenceFile(file)).rejects.toThrow('already exists');
  });

  it('has each of many overlapping raises before its work starts', async () => {
    const file = await created();
    const guard = await open(file);
    const runs = [];
    for (let at = 0; at < 50; at++) {
      runs.push(
        outcomeOf(guard.fenced(lease(6, { domain: `d${at}` }), () => readFileSync(file, 'utf8').includes(`"d${at}"`))),
      );
      await nextTurn();
    }
    for (const outcome of await Promise.all(runs)) expect(outcome).toMatchObject({ value: true });
    expect(readFileSync(file, 'utf8').match(/"domain"/g)).toHaveLength(50);
  });

  it("recovers from a failed write, and keeps an operator's changes", async () => {
    const file = await created();
    const guard = await open(file);
    mkdirSync(`${file}.tmp`);
    await expect(guard.fenced(lease(9), () => undefined)).rejects.toThrow('EISDIR');
    rmdirSync(`${file}.tmp`);
    await guard.reset(lease(6));
    expect([await guard.allowIssuer(D, 'west'), await guard.allowIssuer('none', 'west')]).toEqual([true, false]);
    await guard.close();
    expect((await open(file)).fence(D)).toEqual({ ...SIX, issuer: 'fencepost:west' });
  });

  it('stops a guard whose lock was removed, even in the middle of its work', async () => {
    const file = await created();
    const [first, effect] = [await open(file), vi.fn()];
    const overtaken = outcomeOf(
      first.fenced(lease(10), async (act) => {
        rmSync(`${file}.lock`, { recursive: true });
        await (await open(file)).fenced(lease(30), () => undefined);
        await act(effect);
      }),
    );
    await expect(overtaken).rejects.toThrow('was removed');
    await expect(first.fenced(lease(20), () => undefined)).rejects.toThrow('was removed');
    expect(effect).not.toHaveBeenCalled();
    expect(readFileSync(file, 'utf8')).toContain('"30"');
  });

  it('has at most one guard, also through a link or in a race', async () => {
    const file = await created();
    symlinkSync(file, `${file}2`);
    const first = await open(file);
    await expect(open(`${file}2`)).rejects.toThrow('is in use');
    await first.close();
    const raced = await Promise.allSettled(Array.from({ length: 8 }, () => open(file)));
    expect(raced.filter(({ status }) => status === 'fulfilled').length).toBeLessThanOrEqual(1);
  });
});
