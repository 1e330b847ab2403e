/** Finds the processes whose use of a resource keeps growing. */

/** The rise from one quarter of a run to the next that counts as noise. */
const NOISE = { residentMiB: 4, heapMiB: 1, openFiles: 4, threads: 2, diskMiB: 8 };

/** Node and Java resize their heaps by this much with the load. Their live heap is the finer measure. */
const HEAP_RESIZE_MIB = 32;

type Resource = keyof typeof NOISE;
export type Usage = Partial<Record<Resource, number>>;
/** The usage of each process at one moment. */
export type Sample = Readonly<Record<string, Usage>>;

interface Trend {
  readonly name: string;
  readonly resource: Resource;
  /** The median of each quarter of the run. */
  readonly quarters: readonly number[];
  readonly grows: boolean;
}

/** The first quarter is the warm-up. A leak rises twice after it, whereas a table that was resized rises once. */
export function trendsOf(samples: readonly Sample[]): Trend[] {
  return Object.entries(samples[0] ?? {}).flatMap(([name, usage]) =>
    (Object.keys(usage) as Resource[]).map((resource) => {
      const median = (quarter: number): number => {
        const part = samples.slice((quarter * samples.length) / 4, ((quarter + 1) * samples.length) / 4);
        return part.map((sample) => sample[name]?.[resource] ?? NaN).sort((a, b) => a - b)[part.length >> 1] ?? NaN;
      };
      const noise = resource === 'residentMiB' && 'heapMiB' in usage ? HEAP_RESIZE_MIB : NOISE[resource];
      const grows = [2, 3].every((quarter) => median(quarter) - median(quarter - 1) > noise);
      return { name, resource, quarters: [0, 1, 2, 3].map(median), grows };
    }),
  );
}

export function formatTrend({ name, resource, quarters, grows }: Trend): string {
  const figures = quarters.map((value) => value.toFixed(1).padStart(8)).join('');
  return `${name.padEnd(24)}${resource.padEnd(12)}${figures}${grows ? '  grows' : ''}`;
}
