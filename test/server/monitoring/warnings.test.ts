import { expect, it, onTestFinished, vi } from 'vitest';
import { Warnings } from '../../../src/server/monitoring/warnings.js';

const HOUR_MS = 3_600_000;

it('logs a warning when it appears, and every six hours until it ends', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const warnings = new Warnings();
  let current = [{ message: 'a' }];
  warnings.add(() => current);
  const lines: string[] = [];
  const stop = warnings.keepLogging({ warn: (message) => lines.push(message) });
  current = [{ message: 'a' }, { message: 'b' }];
  vi.advanceTimersByTime(5 * HOUR_MS);
  expect(lines).toEqual(['a', 'b']);
  current = [{ message: 'b' }];
  vi.advanceTimersByTime(2 * HOUR_MS);
  expect(lines).toEqual(['a', 'b', 'b']);
  stop();
});
