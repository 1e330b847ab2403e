// @module-tag extended
import * as fc from 'fast-check';
import { Histogram, Registry } from '@prometheus-io/client';
import { expect, it } from 'vitest';
import { addHistogram, SECONDS } from '../../../../src/server/monitoring/metrics/histogram.js';

it("a histogram is scraped exactly as the Prometheus client's own", async () => {
  const ms = fc.oneof(
    fc.double({ min: 0, max: 10_000, noNaN: true }),
    fc.constantFrom(...SECONDS.map((s) => s * 1_000)),
  );
  await fc.assert(
    fc.property(fc.array(ms), async (durations) => {
      const [ours, theirs] = [new Registry(), new Registry()];
      const observe = addHistogram(ours, 'a_seconds', 'Help.');
      const model = new Histogram({ name: 'a_seconds', help: 'Help.', buckets: SECONDS, registers: [theirs] });
      for (const duration of durations) {
        observe(duration);
        model.observe(duration / 1_000);
      }
      expect(await ours.metrics()).toBe(await theirs.metrics());
    }),
  );
});
