import { expect, it } from 'vitest';
import { createRandom } from '../../../src/base/random.js';
import { FaultSchedule } from './schedule.js';

const FAULTS = ['cut', 'kill', 'pause', 'reset'];

it('every round has each fault once', () => {
  const schedule = new FaultSchedule(FAULTS, createRandom(1));
  const rounds = Array.from({ length: 10 }, () => FAULTS.map(() => schedule.next()));
  for (const round of rounds) expect(round.toSorted()).toEqual(FAULTS);
  expect(new Set(rounds.map((round) => round.join())).size).toBeGreaterThan(1);
});

it('a fault that could not be injected is retried before the next round', () => {
  const schedule = new FaultSchedule(FAULTS, createRandom(1));
  const missed = schedule.next();
  schedule.repeat(missed);
  expect(FAULTS.slice(1).map(() => schedule.next())).not.toContain(missed);
  for (let attempt = 0; attempt < 5; attempt++) {
    expect(schedule.next()).toBe(missed);
    schedule.repeat(missed);
  }
});
