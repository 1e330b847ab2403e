/** Large requests are decoded in slices, and connections take turns. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Intake } from '../../../../src/server/api/admission/intake.js';

const LARGE = 512 * 1024;

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

/** Creates an intake in which decoding a request takes `decodeMs`. */
function slowIntake(decodeMs = 50) {
  let workedMs = 0;
  const intake = new Intake(() => Date.now() + workedMs);
  const decoded: string[] = [];
  const submit = (connection: string, bytes = LARGE): boolean =>
    intake.submit(connection, bytes, () => {
      workedMs += decodeMs;
      decoded.push(connection);
    });
  return { intake, decoded, submit };
}

it('a flood waits, a small request does not, and another connection gets the next turn but one', () => {
  const { decoded, submit } = slowIntake();
  expect([submit('flood'), submit('flood'), submit('flood'), submit('flood')]).toEqual([true, false, false, false]);
  expect([submit('other'), submit('small', 100)]).toEqual([false, true]);
  vi.advanceTimersToNextTimer();
  expect(decoded).toEqual(['flood', 'small', 'flood']);
  vi.runAllTimers();
  expect(decoded.slice(3)).toEqual(['other', 'flood', 'flood']);
});

it('a full intake has room for all but the flood', () => {
  const { intake, submit } = slowIntake();
  for (let request = 0; request < 70; request++) submit('flood');
  expect([intake.hasRoom('flood', LARGE), intake.hasRoom('flood', 100), intake.hasRoom('other', LARGE)]).toEqual([
    false,
    true,
    true,
  ]);
  vi.runAllTimers();
  expect(intake.hasRoom('flood', LARGE)).toBe(true);
});

it('a pause of the process delays the next request by a second at most', () => {
  const { decoded, submit } = slowIntake(60_000);
  submit('first');
  submit('second');
  vi.advanceTimersByTime(1_000);
  expect(decoded).toEqual(['first', 'second']);
});
