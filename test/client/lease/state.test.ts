import { describe, expect, test } from 'vitest';
import type { EndedView } from '../../../src/base/api.js';
import type { Domain } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { Timeline } from '../../../src/client/clock.js';
import { type HandleState, nextState } from '../../../src/client/lease/state.js';
import { FakeTime } from '../world.js';

const TTL = 15_000;
const ended: EndedView = {
  lease: { domain: 'a' as Domain, token: 1 as Revision },
  reason: 'expired',
  by: '',
  note: '',
  currentToken: 0 as Revision,
};

const setUp = () => {
  const time = new FakeTime();
  const timeline = new Timeline(time.runtime.clocks);
  const state: HandleState = { type: 'held', sentAt: timeline.now() };
  return { time, timeline, state };
};

describe('a held lease', () => {
  test('keeps the same state object until the deadline', () => {
    const { time, timeline, state } = setUp();
    time.stall(14_500);
    expect(nextState(state, TTL, { type: 'checked', now: timeline.now(), lateMs: 0 })).toBe(state);
  });

  test('is lost at the deadline', () => {
    const { time, timeline, state } = setUp();
    time.stall(14_550);
    expect(nextState(state, TTL, { type: 'checked', now: timeline.now(), lateMs: 0 })).toEqual({
      type: 'lost',
      cause: { type: 'deadline' },
    });
  });

  test.each(['uptimeMs', 'wallMs'] as const)('is lost when %s alone is past the deadline', (clock) => {
    const { time, timeline, state } = setUp();
    time.pause({ [clock]: 14_600 });
    expect(nextState(state, TTL, { type: 'checked', now: timeline.now(), lateMs: 0 }).type).toBe('lost');
  });

  test('counts a renewal from its send, not from its response', () => {
    const { time, timeline, state } = setUp();
    time.stall(5_000);
    const sentAt = timeline.now();
    time.stall(4_000);
    const renewed = nextState(state, TTL, { type: 'renewed', sentAt, now: timeline.now() });
    time.stall(10_549);
    expect(nextState(renewed, TTL, { type: 'checked', now: timeline.now(), lateMs: 0 }).type).toBe('held');
    time.stall(1);
    expect(nextState(renewed, TTL, { type: 'checked', now: timeline.now(), lateMs: 0 }).type).toBe('lost');
  });

  test('is lost if the response comes after the deadline', () => {
    const { time, timeline, state } = setUp();
    time.stall(14_000);
    const sentAt = timeline.now();
    time.stall(600);
    expect(nextState(state, TTL, { type: 'renewed', sentAt, now: timeline.now() }).type).toBe('lost');
  });

  test('keeps the later deadline when responses arrive out of order', () => {
    const { time, timeline, state } = setUp();
    time.stall(1_000);
    const first = timeline.now();
    time.stall(1_000);
    const second = timeline.now();
    const renewed = nextState(state, TTL, { type: 'renewed', sentAt: second, now: timeline.now() });
    expect(nextState(renewed, TTL, { type: 'renewed', sentAt: first, now: timeline.now() })).toEqual({
      type: 'held',
      sentAt: second,
    });
  });

  test('is lost when the server reports its end', () => {
    const { state } = setUp();
    expect(nextState(state, TTL, { type: 'ended', ended })).toEqual({ type: 'lost', cause: { type: 'ended', ended } });
  });
});

describe('jeopardy', () => {
  test.each([
    ['a forward step of the wall clock', { monotonicMs: 10, uptimeMs: 10, wallMs: 5_100 }],
    ['a backward step of the wall clock', { monotonicMs: 10, uptimeMs: 10, wallMs: -5_100 }],
    ['a suspend', { monotonicMs: 10, uptimeMs: 5_100, wallMs: 10 }],
  ])('begins after %s of more than TTL/3, before the deadline', (_name, by) => {
    const { time, timeline, state } = setUp();
    time.pause(by);
    expect(nextState(state, TTL, { type: 'checked', now: timeline.now(), lateMs: 0 }).type).toBe('jeopardy');
  });

  test('does not begin below TTL/3', () => {
    const { time, timeline, state } = setUp();
    time.pause({ monotonicMs: 10, uptimeMs: 10, wallMs: 4_900 });
    expect(nextState(state, TTL, { type: 'checked', now: timeline.now(), lateMs: 4_900 }).type).toBe('held');
  });

  test('does not begin for a stall before the confirming call was sent', () => {
    const { time, timeline } = setUp();
    time.stall(60_000);
    const state: HandleState = { type: 'held', sentAt: timeline.now() };
    time.stall(10);
    expect(nextState(state, TTL, { type: 'checked', now: timeline.now(), lateMs: 60_000 })).toBe(state);
  });

  test('begins after a stall of more than TTL/3, and only a renewal sent after the stall ends it', () => {
    const { time, timeline, state } = setUp();
    const before = timeline.now();
    time.stall(6_000);
    const jeopardy = nextState(state, TTL, { type: 'checked', now: timeline.now(), lateMs: 5_500 });
    expect(jeopardy.type).toBe('jeopardy');
    const still = nextState(jeopardy, TTL, { type: 'renewed', sentAt: before, now: timeline.now() });
    expect(still.type).toBe('jeopardy');
    time.stall(1);
    const sentAt = timeline.now();
    expect(nextState(still, TTL, { type: 'renewed', sentAt, now: timeline.now() })).toEqual({ type: 'held', sentAt });
  });

  test('ends in a loss at the deadline', () => {
    const { time, timeline, state } = setUp();
    time.stall(6_000);
    const jeopardy = nextState(state, TTL, { type: 'checked', now: timeline.now(), lateMs: 5_500 });
    time.stall(8_600);
    expect(nextState(jeopardy, TTL, { type: 'checked', now: timeline.now(), lateMs: 0 }).type).toBe('lost');
  });
});

describe('lost and released are final', () => {
  test.each<HandleState>([{ type: 'lost', cause: { type: 'deadline' } }, { type: 'released' }])('$type', (state) => {
    const { timeline } = setUp();
    const now = timeline.now();
    expect(nextState(state, TTL, { type: 'renewed', sentAt: now, now })).toBe(state);
    expect(nextState(state, TTL, { type: 'checked', now, lateMs: 0 })).toBe(state);
    expect(nextState(state, TTL, { type: 'ended', ended })).toBe(state);
    expect(nextState(state, TTL, { type: 'released' })).toBe(state);
  });
});
