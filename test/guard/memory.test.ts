import { beforeEach, describe, expect, it, vi } from 'vitest';
import { outcomeOf } from '../../src/guard/core/fenced.js';
import { type FencedLease, memoryFence, type MemoryFence } from '../../src/guard/memory.js';
import { D, lease, PROD } from './lease.js';

/** A device that records its commands. */
class Device {
  readonly done: string[] = [];
}

/** An effect that the test ends. */
class Effect {
  end: () => void = () => undefined;
  readonly begun: Promise<void>;
  #begin: () => void = () => undefined;

  constructor() {
    this.begun = new Promise((resolve) => {
      this.#begin = resolve;
    });
  }

  run(): Promise<void> {
    this.#begin();
    return new Promise((resolve) => {
      this.end = resolve;
    });
  }
}

let device: Device;
let fence: MemoryFence<Device>;

beforeEach(() => {
  device = new Device();
  fence = memoryFence(device);
});

const draw = (of: FencedLease | readonly FencedLease[], what: string) =>
  outcomeOf(
    fence.fenced(of, (act) =>
      act(({ done }) => {
        done.push(what);
      }),
    ),
  );

describe('fenced', () => {
  it('returns the value or throws', async () => {
    expect(await fence.fenced(lease(5), () => 'value')).toBe('value');
    await expect(fence.fenced(lease(4), vi.fn())).rejects.toThrow('stale');
  });

  it('lets a shared lease raise the fence and read, but not act', async () => {
    await draw(lease(5), 'a');
    const reader = lease(6, { shared: true });
    expect(await fence.fenced(reader, (act) => act.read(({ done }) => done.length))).toBe(1);
    await expect(draw(reader, 'b')).rejects.toThrow('may only read, with act.read');
    expect(await draw(lease(5), 'late')).toEqual({ status: 'stale', fence: 6n });
    expect(device.done).toEqual(['a']);
  });

  it('fails behind a hung effect, and never runs its work later', async () => {
    const [hung, work] = [new Effect(), vi.fn()];
    const brief = (token: number) => ({ ...lease(token), ttlMs: 5 });
    await expect(fence.fenced(brief(5), (act) => act(() => hung.run()))).rejects.toThrow('workTimeoutMs = 5');
    await expect(fence.fenced(brief(6), work)).rejects.toThrow('an effect of an earlier run');
    hung.end();
    await draw(lease(6), 'next');
    expect(work).not.toHaveBeenCalled();
  });
});

describe('the fence', () => {
  it('rejects a bare token and asks for the lease', async () => {
    await expect(fence.fenced(5n as unknown as FencedLease, () => undefined)).rejects.toThrow(
      'Pass the lease, not its token',
    );
  });

  it.each([undefined, null, 'plotter'])('rejects a value that is not a lease: %s', async (none) => {
    const error = `not a lease: ${String(none)}. Note that tryAcquire returns undefined when no lease was granted`;
    const given = none as unknown as FencedLease;
    await expect(draw(given, 'a')).rejects.toThrow(error);
    await expect(draw([lease(5), given], 'a')).rejects.toThrow(error);
    await expect(fence.fenced(given, () => undefined)).rejects.toThrow(error);
    expect(() => {
      fence.reset(given);
    }).toThrow(error);
    expect(device.done).toEqual([]);
    expect(fence.fence(D)).toBeUndefined();
  });

  it('accepts an equal or higher token, and rises to it', async () => {
    expect(await draw(lease(5), 'a')).toEqual({ status: 'applied', value: undefined, earlierIncarnation: undefined });
    expect((await draw(lease(5), 'b')).status).toBe('applied');
    expect((await draw(lease(6), 'c')).status).toBe('applied');
    expect(await draw(lease(5), 'late')).toEqual({ status: 'stale', fence: 6n });
    expect(device.done).toEqual(['a', 'b', 'c']);
    expect(fence.fence(D)).toEqual({ token: 6n, issuer: 'fencepost:prod', incarnation: PROD.incarnation });
    expect(fence.fence('nobody')).toBeUndefined();
  });

  it('does not call the work of a stale lease', async () => {
    await fence.fenced(lease(6), () => undefined);
    const called = outcomeOf(
      fence.fenced(lease(5), () => {
        throw new Error('called');
      }),
    );
    expect(await called).toEqual({ status: 'stale', fence: 6n });
  });

  it('stays raised when the work throws, because its effects are not undone', async () => {
    const failing = outcomeOf(
      fence.fenced(lease(6), async (act) => {
        await act(({ done }) => {
          done.push('half');
        });
        throw new Error('no paper');
      }),
    );
    await expect(failing).rejects.toThrow('no paper');
    expect(device.done).toEqual(['half']);
    expect((await draw(lease(5), 'late')).status).toBe('stale');
    expect((await draw(lease(6), 'again')).status).toBe('applied');
  });

  it('is separate for each domain, and an operation on two domains raises both or neither', async () => {
    const both = (a: number, b: number) => [lease(b, { domain: 'b' }), lease(a, { domain: 'a' })];
    expect((await draw(both(5, 7), 'first')).status).toBe('applied');
    expect(await draw(both(6, 6), 'late')).toEqual({ status: 'stale', fence: 7n });
    expect(fence.fence('a')?.token).toBe(5n);
    expect(fence.fence('b')?.token).toBe(7n);
    expect(device.done).toEqual(['first']);
  });

  it('is shared by all guards of one resource', async () => {
    await memoryFence(device).fenced(lease(6), () => undefined);
    expect((await draw(lease(5), 'late')).status).toBe('stale');
    expect((await outcomeOf(memoryFence(new Device()).fenced(lease(5), () => undefined))).status).toBe('applied');
  });

  it('belongs to one cluster until an operator allows another, and can be lowered by a reset', async () => {
    await draw(lease(5), 'a');
    expect(await draw(lease(9, { cluster: 'staging' }), 'b')).toMatchObject({ status: 'rejected', reason: 'issuer' });
    expect(fence.allowIssuer('nobody', 'staging')).toBe(false);
    expect(fence.allowIssuer(D, 'staging')).toBe(true);
    expect((await draw(lease(9, { cluster: 'staging' }), 'c')).status).toBe('applied');
    fence.reset(lease(7));
    expect((await draw(lease(6), 'late')).status).toBe('stale');
    expect((await draw(lease(7), 'd')).status).toBe('applied');
    expect(() => {
      fence.reset(lease(0));
    }).toThrow('token');
    expect(device.done).toEqual(['a', 'c', 'd']);
  });
});

describe('serialization', () => {
  it('a queued call uses the lease as it was at the time of the call', async () => {
    const effect = new Effect();
    const first = outcomeOf(fence.fenced(lease(5), (act) => act(() => effect.run())));
    await effect.begun;
    const mutable = { ...lease(5) };
    const opened = outcomeOf(fence.fenced(mutable, () => undefined));
    mutable.token = 7n;
    effect.end();
    await first;
    await opened;
    expect(fence.fence(D)?.token).toBe(5n);
  });

  it('a run that was admitted before a raise finishes before the raise', async () => {
    const effect = new Effect();
    const order: string[] = [];
    const slow = outcomeOf(fence.fenced(lease(5), (act) => act(() => effect.run()))).then(() => order.push('slow'));
    await effect.begun;
    const next = outcomeOf(fence.fenced(lease(6), () => undefined)).then(() => order.push('next'));
    const elsewhere = await outcomeOf(fence.fenced(lease(1, { domain: 'other' }), () => undefined));
    expect(elsewhere.status).toBe('applied');
    expect(fence.fence(D)?.token).toBe(5n);
    effect.end();
    await Promise.all([slow, next]);
    expect(order).toEqual(['slow', 'next']);
  });

  it('an effect that was not awaited ends before the next run begins', async () => {
    const effect = new Effect();
    let over = false;
    const forgotten: Promise<unknown>[] = [];
    await fence.fenced(lease(5), (act) => {
      forgotten.push(act(() => effect.run().then(() => (over = true))));
    });
    const next = outcomeOf(fence.fenced(lease(6), () => over));
    // This gives the next run a chance to begin too early.
    await new Promise((resolve) => setImmediate(resolve));
    effect.end();
    await Promise.all(forgotten);
    expect(await next).toMatchObject({ status: 'applied', value: true });
  });
});

describe('work that takes too long', () => {
  const impatient = (): MemoryFence<Device> => memoryFence(device, { workTimeoutMs: 20 });

  it('times out, starts no further effects, and does not block its successor', async () => {
    let wake: () => void = () => undefined;
    let late: Promise<unknown> = Promise.resolve();
    const hanging = outcomeOf(
      impatient().fenced(lease(5), async (act) => {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
        late = act(({ done }) => done.push('late'));
        await late;
      }),
    );
    const next = outcomeOf(impatient().fenced(lease(6), (act) => act(({ done }) => done.push('next'))));
    await expect(hanging).rejects.toThrow('workTimeoutMs = 20');
    expect((await next).status).toBe('applied');
    wake();
    await Promise.resolve();
    await expect(late).rejects.toThrow('has ended');
    expect(device.done).toEqual(['next']);
  });

  it('has its running effect signalled to abort, and its successor waits for that effect', async () => {
    const effect = new Effect();
    let told: unknown;
    const hanging = outcomeOf(
      impatient().fenced(lease(5), (act) =>
        act(async ({ done }, signal) => {
          signal.addEventListener('abort', () => {
            told = signal.reason;
          });
          await effect.run();
          done.push('slow');
        }),
      ),
    );
    const next = outcomeOf(impatient().fenced(lease(6), (act) => act(({ done }) => done.push('next'))));
    await expect(hanging).rejects.toThrow('the next run waits for them');
    expect(told).toMatchObject({ message: 'the guarded run timed out' });
    expect(fence.fence(D)?.token).toBe(5n);
    effect.end();
    expect((await next).status).toBe('applied');
    expect(device.done).toEqual(['slow', 'next']);
  });

  it('is limited by workTimeoutMs, which must be an integer within range', () => {
    for (const workTimeoutMs of [0, 1.5, 3_600_001])
      expect(() => memoryFence(device, { workTimeoutMs })).toThrow('workTimeoutMs must be an integer');
  });
});

describe('the handle', () => {
  it('throws after its run has ended', async () => {
    let kept: Parameters<Parameters<typeof fence.fenced>[1]>[0] | undefined;
    await fence.fenced(lease(5), (act) => {
      kept = act;
    });
    await expect(kept?.(({ done }) => done.push('late'))).rejects.toThrow('has ended');
    expect(device.done).toEqual([]);
  });

  it('is not given to a generator, whose body would run after the guard', async () => {
    const lazy = function* () {
      yield device.done.push('late');
    };
    await expect(fence.fenced(lease(5), lazy)).rejects.toThrow('returns a generator');
  });

  it.for<[string, () => unknown]>([
    [
      'a generator',
      () =>
        (function* () {
          yield 1;
        })(),
    ],
    ['an array of promises', () => [Promise.reject(new Error('late'))]],
  ])('rejects work that returns %s', async ([what, work]) => {
    await expect(fence.fenced(lease(5), work)).rejects.toMatchObject({
      code: 'UNSAFE_USE',
      message: expect.stringContaining(what) as string,
    });
  });

  it('propagates an error from an effect, and needs a valid lease', async () => {
    const failing = outcomeOf(
      fence.fenced(lease(5), (act) =>
        act(() => {
          throw new Error('jam');
        }),
      ),
    );
    await expect(failing).rejects.toThrow('jam');
    await expect(draw(lease(0), 'a')).rejects.toThrow('token');
    await expect(draw([], 'a')).rejects.toThrow('at least one lease');
  });
});
