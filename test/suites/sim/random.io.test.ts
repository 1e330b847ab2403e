/** A recorded seed must keep its meaning when the simulator gains a source of randomness. */
import { expect, it } from 'vitest';
import { planFaults } from './faults/plan.js';
import { TestWorld } from './network/fixtures.js';
import { drawParameters } from './parameters.js';
import { stream, weighted } from './random.js';
import { numbers } from './runner/pool.js';

it('a weighted choice follows the weights', () => {
  const random = stream(1, 'choices');
  const weights = Object.entries({ a: 0, b: 1, c: 2, d: 7 });
  const choices = Array.from({ length: 20_000 }, () => weighted(random, weights));
  for (const [key, weight] of weights)
    expect(choices.filter((each) => each === key).length / 2_000).toBeCloseTo(weight, 1);
  expect(choices).not.toContain('a');
});

it('a new kind of fault replaces some planned faults, and leaves the others as they were', () => {
  const plans = [...numbers(1, 50)].map(drawParameters).map((drawn) => ({
    before: planFaults(drawn),
    after: planFaults({ ...drawn, faultWeights: [['star', 5], ...drawn.faultWeights] }),
  }));
  const before = plans.flatMap((each) => each.before);
  const after = plans.flatMap((each) => each.after);
  expect(after).not.toEqual(before);
  expect(after.map((fault, at) => (fault.kind === 'star' ? before[at] : fault))).toEqual(before);
});

it('traffic on one link changes neither the delays nor the faults of another', async () => {
  const arrivals = async (otherTraffic: boolean): Promise<string[]> => {
    const world = new TestWorld(['a', 'b', 'c'], { loss: 200, duplicate: 200, replay: 200, reorder: true });
    const [a, b, c] = [world.start('a'), world.start('b'), world.start('c')];
    await world.run(500);
    for (const round of numbers(1, 50)) {
      if (otherTraffic) a.beat(c, round);
      a.beat(b, round);
      await world.run(1);
    }
    return world.eventLog.filter((line) => line.endsWith('b message'));
  };
  const alone = await arrivals(false);
  expect(alone.length).toBeGreaterThan(25);
  expect(await arrivals(true)).toEqual(alone);
});
