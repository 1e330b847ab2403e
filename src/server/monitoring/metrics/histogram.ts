/**
 * A histogram that counts in plain numbers. The replica observes a value for every entry, and the Prometheus client's own
 * histogram validates and hashes its labels at each observation.
 */
import type { Metric, Registry } from '@prometheus-io/client';

/** The bucket bounds of every histogram, in seconds. They range from a fast fsync to several election timeouts. */
export const SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];

/** The label values of a series, by label name. */
export type Labels = Readonly<Record<string, string>>;

/** The durations of one series. */
export class Durations {
  /** The observations in each bucket alone. The last element counts those above every bound. */
  readonly #counts = new Float64Array(SECONDS.length + 1);
  #seconds = 0;

  /** Adds a duration in milliseconds. */
  observe(ms: number): void {
    const seconds = ms / 1_000;
    let at = 0;
    while (seconds > (SECONDS[at] ?? Infinity)) at++;
    this.#counts[at] = (this.#counts[at] ?? 0) + 1;
    this.#seconds += seconds;
  }

  /** Returns the buckets, the sum and the count, as the Prometheus client's registry expects them. */
  samples(name: string, labels: Labels): { metricName: string; labels: object; value: number }[] {
    let count = 0;
    const buckets = [...SECONDS, '+Inf'].map((le, at) => {
      count += this.#counts[at] ?? 0;
      return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: this.#seconds },
      { metricName: `${name}_count`, labels, value: count },
    ];
  }
}

/** Registers a histogram of durations in seconds. Returns the function that adds a series. */
export function addLabelledHistogram(registry: Registry, name: string, help: string): (labels: Labels) => Durations {
  const series: { readonly labels: Labels; readonly durations: Durations }[] = [];
  const get = () => {
    const values = series.flatMap(({ labels, durations }) => durations.samples(name, labels));
    return Promise.resolve({ name, help, type: 'histogram', aggregator: 'sum', values });
  };
  // A registry reads a metric only through these members, but its types admit only the Prometheus client's classes.
  registry.registerMetric({ name, help, type: 'histogram', get } as unknown as Metric);
  return (labels) => {
    const durations = new Durations();
    series.push({ labels, durations });
    return durations;
  };
}

/** Registers a histogram without labels. Returns the function that observes a duration in milliseconds. */
export function addHistogram(registry: Registry, name: string, help: string): (ms: number) => void {
  const durations = addLabelledHistogram(registry, name, help)({});
  return (ms) => {
    durations.observe(ms);
  };
}
