import { expect, it } from 'vitest';
import type { Step } from '../observation.js';
import { Scheduler } from '../scheduler.js';
import { StepTriggers } from './triggers.js';

const step = (at: number): Step => ({ at }) as Step;

it('a trigger fires once, at the first matching step, and not after its time limit', () => {
  const scheduler = new Scheduler();
  const stepTriggers = new StepTriggers(scheduler);
  const met: string[] = [];
  stepTriggers.when(
    10,
    ({ at }) => at >= 5,
    () => met.push('five'),
  );
  stepTriggers.when(
    10,
    ({ at }) => at >= 20,
    () => met.push('late'),
  );
  for (const at of [1, 5, 6, 20]) {
    stepTriggers.stepped(step(at));
    while (scheduler.runNext(at));
    if (at === 1) expect(met).toEqual([]);
  }
  expect(met).toEqual(['five']);
});
