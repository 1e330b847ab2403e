import { describe, expect, test } from 'vitest';
import type { LeaseRef, LeaseState } from '../../../src/base/api.js';
import type { DenialReason } from '../../../src/base/errors.js';
import type { Domain } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { Timeline } from '../../../src/client/clock.js';
import { ClusterError } from '../../../src/client/errors.js';
import { type TrackedLease, Renewer, type RenewReply } from '../../../src/client/lease/renewer.js';
import type { LossCause } from '../../../src/client/lease/state.js';
import { FakeTime } from '../world.js';

interface Sent {
  readonly leases: readonly LeaseRef[];
  readonly timeoutMs: number;
  readonly atMs: number;
  live(): void;
  reply(reply: RenewReply): void;
}

const TTL = 15_000;
const LIVE: LeaseState = { type: 'live', ttlMs: TTL };

function setUp() {
  const time = new FakeTime();
  const timeline = new Timeline(time.runtime.clocks);
  const startMs = time.reading.monotonicMs;
  const sent: Sent[] = [];
  const renewer = new Renewer({
    report: () => undefined,
    timeline,
    timers: time.runtime.timers,
    random: () => time.runtime.random(),
    overdueAfterMs: ({ usualMs }) => usualMs,
    renew(leases, timeoutMs, done) {
      const sentAt = timeline.now();
      sent.push({
        leases,
        timeoutMs,
        atMs: sentAt.monotonicMs - startMs,
        live: () => {
          done({ type: 'answer', sentAt, results: leases.map(() => LIVE) });
        },
        reply: done,
      });
    },
  });
  const losses: LossCause[] = [];
  const keep = (n = 1, ttlMs = TTL): TrackedLease =>
    renewer.track({ domain: `d/${n}` as Domain, token: n as Revision }, ttlMs, timeline.now(), (cause) =>
      losses.push(cause),
    );
  return { time, timeline, renewer, sent, losses, keep };
}

function nth(sent: readonly Sent[], n: number): Sent {
  const found = sent[n];
  if (found === undefined) throw new Error(`only ${sent.length} renewals were sent`);
  return found;
}

describe('the renewal loop', () => {
  test('renews by TTL/3, and again by TTL/3 after the last confirmed send', async () => {
    const { time, renewer, sent, keep } = setUp();
    const kept = keep();
    await time.run(TTL / 3);
    expect(sent).toHaveLength(1);
    expect(nth(sent, 0).atMs).toBeGreaterThan((TTL / 3) * 0.8);
    nth(sent, 0).live();
    await time.run(TTL / 3);
    expect(sent).toHaveLength(2);
    expect(renewer.check(kept).type).toBe('held');
  });

  test('renews earlier with jitter, never later', async () => {
    const early = setUp();
    early.time.randomValue = 0.999;
    early.keep();
    await early.time.run(TTL / 3);
    const late = setUp();
    late.keep();
    await late.time.run(TTL / 3);
    expect(nth(early.sent, 0).atMs).toBeLessThan(nth(late.sent, 0).atMs);
  });

  test('batches leases that are due together, at most 1 000 in a call', async () => {
    const { time, sent, keep } = setUp();
    for (let n = 1; n <= 2_500; n++) keep(n);
    await time.run(TTL / 3);
    expect(sent.map((call) => call.leases.length)).toEqual([1_000, 1_000, 500]);
    expect(new Set(sent.flatMap((call) => call.leases.map((ref) => ref.domain))).size).toBe(2_500);
  });

  test('keeps the leases of one call together', async () => {
    const { time, sent, keep } = setUp();
    let draws = 0;
    for (let n = 1; n <= 100; n++) keep(n);
    time.runtime.random = () => (draws++ % 100) / 100;
    for (let n = 0; n < 5; n++) {
      await time.run(TTL / 3);
      nth(sent, n).live();
    }
    expect(new Set(sent.map((call) => call.leases.length))).toEqual(new Set([100]));
  });

  test('gives a call a timeout of a sixth of the TTL', async () => {
    const { time, sent, keep } = setUp();
    keep(1, 6_000);
    await time.run(2_000);
    expect(nth(sent, 0).timeoutMs).toBe(1_000);
  });

  test('retries at once after the first failure, and then with growing delays', async () => {
    const { time, sent, keep } = setUp();
    time.randomValue = 0.5;
    keep();
    await time.run(TTL / 3);
    const gaps: number[] = [];
    for (let n = 0; n < 5; n++) {
      const call = nth(sent, n);
      const failedAtMs = time.reading.monotonicMs;
      call.reply({ type: 'failed' });
      while (sent.length === n + 1) await time.run(1);
      gaps.push(time.reading.monotonicMs - failedAtMs);
    }
    expect(gaps[0]).toBeLessThanOrEqual(1);
    expect(gaps[1]).toBeGreaterThan(10);
    expect(gaps[4]).toBeGreaterThan(Number(gaps[1]) * 2);
    expect(gaps[4]).toBeLessThan(1_000);
  });

  test('retries the leases of a failed call together, although each has its own jitter', async () => {
    const { time, sent, keep } = setUp();
    let draws = 0;
    for (let n = 1; n <= 100; n++) keep(n);
    time.runtime.random = () => (draws++ % 100) / 100;
    await time.run(TTL / 3);
    for (let n = 0; n < 5; n++) {
      nth(sent, n).reply({ type: 'failed' });
      await time.run(400);
    }
    expect(sent.slice(0, 6).map((call) => call.leases.length)).toEqual([100, 100, 100, 100, 100, 100]);
  });

  test('loses the lease at its deadline without a response, reports that once and leaves no timer', async () => {
    const { time, renewer, losses, keep } = setUp();
    const kept = keep();
    await time.run(14_549);
    expect(losses).toEqual([]);
    expect(renewer.check(kept).type).toBe('held');
    await time.run(1);
    expect(losses).toEqual([{ type: 'deadline' }]);
    await time.run(60_000);
    expect(losses).toHaveLength(1);
    expect(time.timers).toBe(0);
  });

  test('does not revive a lease with a response that comes after the deadline', async () => {
    const { time, renewer, sent, losses, keep } = setUp();
    const kept = keep();
    await time.run(TTL / 3);
    time.stall(9_600);
    nth(sent, 0).live();
    expect(renewer.check(kept).type).toBe('lost');
    expect(losses).toHaveLength(1);
  });

  test('keeps the other leases of a call when one has ended', async () => {
    const { time, timeline, renewer, sent, losses, keep } = setUp();
    const [a, b] = [keep(1), keep(2)];
    await time.run(TTL / 3);
    const end: LeaseState = {
      type: 'ended',
      ended: { lease: a.ref, reason: 'force_released', by: 'op', note: 'x', currentToken: 0 as Revision },
    };
    nth(sent, 0).reply({ type: 'answer', sentAt: timeline.now(), results: [end, LIVE] });
    expect(renewer.check(a).type).toBe('lost');
    expect(renewer.check(b).type).toBe('held');
    expect(losses).toEqual([{ type: 'ended', ended: end.ended }]);
  });

  test('does not renew a released lease, and ignores its renewal in flight', async () => {
    const { time, renewer, sent, losses, keep } = setUp();
    const kept = keep();
    await time.run(TTL / 3);
    expect(renewer.release(kept)).toBe(true);
    expect(renewer.release(kept)).toBe(false);
    nth(sent, 0).live();
    await time.run(60_000);
    expect(renewer.check(kept).type).toBe('released');
    expect(sent).toHaveLength(1);
    expect(losses).toEqual([]);
    expect(time.timers).toBe(0);
  });
});

describe('jeopardy', () => {
  test('begins after a stall of more than TTL/3, and ends when a renewal is confirmed', async () => {
    const { time, renewer, sent, keep } = setUp();
    const kept = keep();
    time.stall(7_000);
    // A check sees the state before any timer has fired.
    expect(renewer.check(kept).type).toBe('jeopardy');
    await time.run(0);
    expect(sent).toHaveLength(1);
    nth(sent, 0).live();
    expect(renewer.check(kept).type).toBe('held');
  });

  test('does not end with a renewal sent before the stall, so a second one is sent', async () => {
    const { time, renewer, sent, keep } = setUp();
    const kept = keep();
    await time.run(TTL / 3);
    time.stall(7_000);
    await time.run(0);
    expect(renewer.check(kept).type).toBe('jeopardy');
    expect(sent).toHaveLength(2);
    nth(sent, 0).live();
    expect(renewer.check(kept).type).toBe('jeopardy');
    nth(sent, 1).live();
    expect(renewer.check(kept).type).toBe('held');
  });

  test('begins after a suspend that the uptime shows', async () => {
    const { time, renewer, sent, keep } = setUp();
    const kept = keep();
    time.pause({ uptimeMs: 6_000, wallMs: 6_000 });
    expect(renewer.check(kept).type).toBe('jeopardy');
    await time.run(1);
    expect(sent).toHaveLength(1);
  });

  test('is skipped after a suspend past the deadline: the first check reports the loss', () => {
    const { time, renewer, losses, keep } = setUp();
    const kept = keep();
    time.pause({ uptimeMs: 20_000, wallMs: 20_000 });
    expect(renewer.check(kept).type).toBe('lost');
    expect(losses).toEqual([{ type: 'deadline' }]);
  });
});

describe('a denied renewal', () => {
  /** Tracks 64 leases, and responds to their calls for `ms`. A call with a lease for which `denies` holds is denied. */
  function denying(code: DenialReason) {
    const world = setUp();
    const leases = Array.from({ length: 64 }, (_, n) => world.keep(n + 1));
    let answered = 0;
    const serve = async (ms: number, denies: (ref: LeaseRef) => boolean): Promise<void> => {
      for (let passedMs = 0; passedMs < ms; passedMs += 100) {
        await world.time.run(100);
        for (; answered < world.sent.length; answered++) {
          const call = nth(world.sent, answered);
          if (call.leases.some(denies)) call.reply({ type: 'failed', denial: new ClusterError(code, 'denied') });
          else call.live();
        }
      }
    };
    const held = (): number => leases.filter((lease) => world.renewer.check(lease).type === 'held').length;
    return { ...world, serve, held };
  }

  test('loses only its own leases, and only at their safe deadline', async () => {
    const { serve, held, losses, sent } = denying('PERMISSION_DENIED');
    const denies = ({ token }: LeaseRef): boolean => token === 7 || token === 40;
    await serve(TTL / 2, denies);
    const searched = sent.length;
    await serve(TTL * 0.4, denies);
    expect(held()).toBe(64);
    await serve(TTL, denies);
    // The search for the two leases happens once. Later calls have either only them or only the others.
    expect(sent.slice(searched).filter(({ leases }) => leases.some(denies) && !leases.every(denies))).toEqual([]);
    expect([held(), losses]).toEqual([62, [{ type: 'deadline' }, { type: 'deadline' }]]);
  });

  test('loses nothing if the role comes back in time', async () => {
    const { serve, held, sent } = denying('PERMISSION_DENIED');
    await serve(TTL / 2, () => true);
    await serve(TTL, () => false);
    expect([held(), sent.at(-1)?.leases.length]).toEqual([64, 64]);
  });

  test('keeps the leases whose role comes back, while others stay denied', async () => {
    const { serve, held } = denying('PERMISSION_DENIED');
    await serve(TTL / 2, ({ token }) => token === 7 || token === 40);
    await serve(TTL, ({ token }) => token === 40);
    expect(held()).toBe(63);
  });

  test('of an unknown client is not split', async () => {
    const { serve, held, sent } = denying('UNAUTHENTICATED');
    await serve(TTL, () => true);
    expect([held(), new Set(sent.map(({ leases }) => leases.length))]).toEqual([0, new Set([64])]);
  });
});
