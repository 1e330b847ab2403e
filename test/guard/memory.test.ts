import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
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
  fence.run(of, (act) =>
    act(({ done }) => {
      done.push(what);
    }),
  );

describe('fenced', () => {
  it('returns the value or throws, and takes no shared lease', async () => {
    expect(await fence.fenced(lease(5), () => 'value')).toBe('value');
    await expect(fence.fenced(lease(4), vi.fn())).rejects.toThrow('stale');
    await expect(fence.fenced(lease(6, { shared: true }), vi.fn())).rejects.toThrow('shared');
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
    await expect(fence.open(5n as unknown as FencedLease)).rejects.toThrow('Pass the lease, not its token');
  });

  it.each([undefined, null, 'plotter'])('rejects a value that is not a lease: %s', async (none) => {
    const error = `not a lease: ${String(none)}. Note that tryAcquire returns undefined when no lease was granted`;
    const given = none as unknown as FencedLease;
    await expect(draw(given, 'a')).rejects.toThrow(error);
    await expect(draw([lease(5), given], 'a')).rejects.toThrow(error);
    await expect(fence.open(given)).rejects.toThrow(error);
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
    await fence.open(lease(6));
    const called = fence.run(lease(5), () => {
      throw new Error('called');
    });
    expect(await called).toEqual({ status: 'stale', fence: 6n });
  });

  it('stays raised when the work throws, because its effects are not undone', async () => {
    const failing = fence.run(lease(6), async (act) => {
      await act(({ done }) => {
        done.push('half');
      });
      throw new Error('no paper');
    });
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
    await memoryFence(device).open(lease(6));
    expect((await draw(lease(5), 'late')).status).toBe('stale');
    expect((await memoryFence(new Device()).open(lease(5))).status).toBe('applied');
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

describe('a tenure', () => {
  it('can act until a tenure with a higher token opens', async () => {
    const opened = await fence.open(lease(5));
    if (opened.status !== 'applied') throw new Error(opened.status);
    const { value: tenure } = opened;
    expect(tenure).toMatchObject({ domain: D, token: 5n });
    expect(await tenure.run((act) => act(({ done }) => done.push('a')))).toMatchObject({ status: 'applied', value: 1 });
    expect((await fence.open(lease(6))).status).toBe('applied');
    expect((await tenure.run((act) => act(({ done }) => done.push('late')))).status).toBe('stale');
    expect(device.done).toEqual(['a']);
  });
});

describe('serialization', () => {
  it('a queued call uses the lease as it was at the time of the call', async () => {
    const effect = new Effect();
    const first = fence.run(lease(5), (act) => act(() => effect.run()));
    await effect.begun;
    const mutable = { ...lease(5) };
    const opened = fence.open(mutable);
    mutable.token = 7n;
    effect.end();
    await first;
    expect(await opened).toMatchObject({ status: 'applied', value: { token: 5n } });
  });

  it('a run that was admitted before a raise finishes before the raise', async () => {
    const effect = new Effect();
    const order: string[] = [];
    const slow = fence.run(lease(5), (act) => act(() => effect.run())).then(() => order.push('slow'));
    await effect.begun;
    const next = fence.open(lease(6)).then(() => order.push('next'));
    const elsewhere = await fence.open(lease(1, { domain: 'other' }));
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
    await fence.run(lease(5), (act) => {
      forgotten.push(act(() => effect.run().then(() => (over = true))));
    });
    const next = fence.run(lease(6), () => over);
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
    const hanging = impatient().run(lease(5), async (act) => {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
      late = act(({ done }) => done.push('late'));
      await late;
    });
    const next = impatient().run(lease(6), (act) => act(({ done }) => done.push('next')));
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
    const hanging = impatient().run(lease(5), (act) =>
      act(async ({ done }, signal) => {
        signal.addEventListener('abort', () => {
          told = signal.reason;
        });
        await effect.run();
        done.push('slow');
      }),
    );
    const next = impatient().run(lease(6), (act) => act(({ done }) => done.push('next')));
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
    let kept: Parameters<Parameters<typeof fence.run>[1]>[0] | undefined;
    await fence.run(lease(5), (act) => {
      kept = act;
    });
    await expect(kept?.(({ done }) => done.push('late'))).rejects.toThrow('has ended');
    expect(device.done).toEqual([]);
  });

  it('is not given to a generator, whose body would run after the guard', async () => {
    const lazy = function* () {
      yield device.done.push('late');
    };
    await expect(fence.run(lease(5), lazy)).rejects.toThrow('returns a generator');
  });

  it('has ended for a generator that finished work returns, which causes one warning', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    onTestFinished(() => {
      warn.mockRestore();
    });
    for (const step of ['first', 'second']) {
      const outcome = await fence.run(lease(5), async (act) => {
        await act(({ done }) => done.push(step));
        return (function* () {
          yield act(({ done }) => done.push('late'));
        })();
      });
      await expect(outcome.status === 'applied' && outcome.value.next().value).rejects.toThrow('has ended');
    }
    expect(device.done).toEqual(['first', 'second']);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('returned a generator')]]);
  });

  it('propagates an error from an effect, and needs a valid lease', async () => {
    const failing = fence.run(lease(5), (act) =>
      act(() => {
        throw new Error('jam');
      }),
    );
    await expect(failing).rejects.toThrow('jam');
    await expect(draw(lease(0), 'a')).rejects.toThrow('token');
    await expect(draw([], 'a')).rejects.toThrow('at least one lease');
  });
});
