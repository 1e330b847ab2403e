import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Platform } from '../../../src/server/transport/platform.js';
import { SilenceCheck } from '../../../src/server/transport/silence.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function after(ms: number, task: () => void) {
  const timer = setTimeout(task, ms);
  return () => {
    clearTimeout(timer);
  };
}

it.each([
  ['stays silent', 0, true, 1],
  ['was only paused', 1, true, 0],
  ['accepts no new connection', 0, false, 0],
])('after a lost echo, the connections to a peer that %s', (_, framesAfterRedial, opens, replacements) => {
  let frames = 0;
  const connections = { countFrames: () => frames, redialEcho: vi.fn(() => true), redialOthers: vi.fn() };
  const platform = { after } as unknown as Platform;
  const check = new SilenceCheck({ platform, timeoutMs: 1_000, connections: () => connections });
  check.sent();
  vi.advanceTimersByTime(1_000);
  expect(connections.redialEcho).toHaveBeenCalledOnce();
  if (opens) check.opened();
  frames += framesAfterRedial;
  vi.advanceTimersByTime(5_000);
  expect(connections.redialOthers).toHaveBeenCalledTimes(replacements);
});
