import { Counter, Gauge, type Registry } from 'prom-client';
import type { StateComparison } from '../monitor/state-comparison.js';

/** Registers the metrics of the state comparison. */
export function addComparisonMetrics(registry: Registry, comparison: StateComparison): void {
  new Counter({
    name: 'fencepost_state_comparisons_total',
    help: 'Members whose state hash this node compared with its own: equal, different or skipped.',
    labelNames: ['result'],
    registers: [registry],
    collect() {
      this.reset();
      for (const [result, count] of Object.entries(comparison.results)) this.inc({ result }, count);
    },
  });
  new Gauge({
    name: 'fencepost_state_mismatch',
    help: '1 while this node knows a member whose state differs from its own.',
    registers: [registry],
    collect() {
      this.set(Number(comparison.mismatch));
    },
  });
}
