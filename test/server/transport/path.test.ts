import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { BootId } from '../../../src/base/ids.js';
import { PathTest } from '../../../src/server/transport/path.js';
import type { Platform } from '../../../src/server/transport/platform.js';

const TIMEOUT_MS = 600;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Starts a test over a path that returns frames of up to `link.maxBytes` after `link.delayMs`. */
function started(link: { maxBytes: number; delayMs: number }) {
  const states: string[] = [];
  const after = (ms: number, task: () => void) => {
    const timer = setTimeout(task, ms);
    return () => {
      clearTimeout(timer);
    };
  };
  const test: PathTest = new PathTest({
    platform: { after, nowMs: Date.now } as unknown as Platform,
    timeoutMs: TIMEOUT_MS,
    send: (frame) => {
      if (frame.byteLength <= link.maxBytes) after(link.delayMs, test.echoed.bind(test));
    },
    silence: { sent: vi.fn(), echoed: vi.fn(), opened: vi.fn(), stop: vi.fn() },
    report: (state) => states.push(state),
  });
  test.start('first' as BootId);
  return { test, states };
}

it('needs several prompt echoes after a late one', () => {
  const link = { maxBytes: Infinity, delayMs: 1 };
  const { states } = started(link);
  link.delayMs = TIMEOUT_MS + 100;
  vi.advanceTimersByTime(2_000);
  link.delayMs = 1;
  vi.advanceTimersByTime(2_000);
  expect(states).toEqual(['steady', 'late', 'recovering']);
  vi.advanceTimersByTime(1_000);
  expect(states.at(-1)).toBe('steady');
});

it('stays late on new streams if the path loses only jumbo frames', () => {
  const { test, states } = started({ maxBytes: 8_000, delayMs: 1 });
  for (let stream = 0; stream < 5; stream++) {
    vi.advanceTimersByTime(5_000);
    test.opened();
  }
  expect(states).toEqual(['late']);
});

it('does not blame a new process for the silence of the last', () => {
  const link = { maxBytes: 0, delayMs: 1 };
  const { test, states } = started(link);
  vi.advanceTimersByTime(5_000);
  link.maxBytes = Infinity;
  test.start('second' as BootId);
  vi.advanceTimersByTime(1);
  expect(states).toEqual(['late', 'unknown', 'steady']);
});

it('accepts the chunks of a snapshot in place of an echo', () => {
  const { test, states } = started({ maxBytes: 0, delayMs: 1 });
  for (let chunk = 0; chunk < 10; chunk++) {
    test.noteChunk();
    vi.advanceTimersByTime(2 * TIMEOUT_MS);
  }
  expect(states).toEqual([]);
  vi.advanceTimersByTime(4 * TIMEOUT_MS);
  expect(states).toEqual(['late']);
});
