/** Metrics that are read at each scrape, and so cost nothing between scrapes. */
import { Counter, Gauge, type Registry } from '@prometheus-io/client';

type AddMetric = (name: string, help: string, read: () => number | Promise<number>) => void;
/** `read` returns a value for each value of the label. */
type AddLabelled = (label: string, name: string, help: string, read: () => Iterable<readonly [string, number]>) => void;

/** Returns the functions that add such metrics to `registry`. */
export function scraped(
  registry: Registry,
): Record<'gauge' | 'counter', AddMetric> & Record<'gaugeBy' | 'counterBy', AddLabelled> {
  const registers = [registry];
  return {
    gauge: (name, help, read) => {
      const collect = async (): Promise<void> => {
        gauge.set(await read());
      };
      const gauge = new Gauge({ name, help, registers, collect });
    },
    counter: (name, help, read) => {
      const collect = async (): Promise<void> => {
        const total = await read();
        counter.reset();
        counter.inc(total);
      };
      const counter = new Counter({ name, help, registers, collect });
    },
    gaugeBy: (label, name, help, read) => {
      const collect = (): void => {
        gauge.reset();
        for (const [key, value] of read()) gauge.set({ [label]: key }, value);
      };
      const gauge = new Gauge({ name, help, labelNames: [label], registers, collect });
    },
    counterBy: (label, name, help, read) => {
      const collect = (): void => {
        counter.reset();
        for (const [key, total] of read()) counter.inc({ [label]: key }, total);
      };
      const counter = new Counter({ name, help, labelNames: [label], registers, collect });
    },
  };
}
