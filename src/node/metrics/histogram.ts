/**
 * A histogram that counts in plain numbers. The replica observes a value for every entry, and prom-client's own
 * histogram validates and hashes its labels at each observation.
 */
import type { Metric, Registry } from 'prom-client';
import { SECONDS } from './buckets.js';

/** Registers a histogram of durations in seconds. Returns the function that observes a duration in milliseconds. */
export function addHistogram(registry: Registry, name: string, help: string): (ms: number) => void {
  /** The observations in each bucket alone. The last element counts those above every bound. */
  const counts = new Float64Array(SECONDS.length + 1);
  /** V8 would allocate each new value of a captured variable, but updates a field in place. */
  const total = { seconds: 0 };

  const get = () => {
    let count = 0;
    const buckets = [...SECONDS, '+Inf'].map((le, at) => {
      count += counts[at] ?? 0;
      return { metricName: `${name}_bucket`, labels: { le }, value: count };
    });
    const totals = [
      { metricName: `${name}_sum`, labels: {}, value: total.seconds },
      { metricName: `${name}_count`, labels: {}, value: count },
    ];
    return Promise.resolve({ name, help, type: 'histogram', aggregator: 'sum', values: [...buckets, ...totals] });
  };
  // A registry reads a metric only through these members, but its types admit only prom-client's classes.
  registry.registerMetric({ name, help, type: 'histogram', get } as unknown as Metric);

  return (ms) => {
    const seconds = ms / 1_000;
    let at = 0;
    while (seconds > (SECONDS[at] ?? Infinity)) at++;
    counts[at] = (counts[at] ?? 0) + 1;
    total.seconds += seconds;
  };
}
