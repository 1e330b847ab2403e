/** The metrics of client calls. Every label value comes from a fixed list, so no client can add a series at will. */
import { Counter, type Registry } from '@prometheus-io/client';
import type { CallError, CallMeter, MethodMeter } from '../../api/admission/meter.js';
import type { Log } from '../../log/log.js';
import { addLabelledHistogram, type Durations, type Labels } from './histogram.js';
import { scraped } from '../../log/scraped.js';

/** A request id is a bearer secret, and some error messages quote one. */
const REQUEST_ID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi;
/** A message may quote a request, so it can have any length. */
const MAX_LOGGED_LENGTH = 3_000;

type Kind = 'unary' | 'stream' | 'pipeline';

/** Counts the calls of one method in plain numbers, which the registry reads at a scrape. */
class MethodCounts implements MethodMeter {
  readonly labels: { readonly method: string; readonly kind: Kind };
  streams = 0;
  succeeded = 0;
  readonly errors = new Map<CallError['reason'], number>();
  readonly #addSeries: (labels: Labels) => Durations;
  readonly #log: Log;
  /** A histogram has many samples, so each is created at its first use. */
  #immediate: Durations | undefined;
  #waiting: Durations | undefined;

  constructor(method: string, kind: Kind, addSeries: (labels: Labels) => Durations, log: Log) {
    this.labels = { method, kind };
    this.#addSeries = addSeries;
    this.#log = log;
  }

  opened(): void {
    this.streams++;
  }

  ended(error: CallError | undefined): void {
    if (this.streams > 0) this.streams--;
    if (error === undefined) {
      this.succeeded++;
      return;
    }
    const { reason, message } = error;
    this.errors.set(reason, (this.errors.get(reason) ?? 0) + 1);
    if (!this.#log.debugging || reason === 'CANCELLED') return;
    const shown = message.replace(REQUEST_ID, '(hidden)').slice(0, MAX_LOGGED_LENGTH);
    this.#log.debug('returned an error', { ...this.labels, reason, error: shown });
  }

  took(ms: number, mayWait: boolean): void {
    if (mayWait) (this.#waiting ??= this.#addSeries({ ...this.labels, may_wait: 'true' })).observe(ms);
    else (this.#immediate ??= this.#addSeries({ ...this.labels, may_wait: 'false' })).observe(ms);
  }
}

/** Creates the meter of client calls and registers its metrics. Each error is also logged at level `debug`. */
export function createCallMeter(registry: Registry, log: Log): CallMeter {
  const methods: MethodCounts[] = [];
  new Counter({
    name: 'fencepost_rpc_calls_total',
    help: 'Client calls to this node that have finished. The result is OK, CANCELLED or the reason of an error.',
    labelNames: ['method', 'kind', 'result'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { labels, succeeded, errors } of methods) {
        this.inc({ ...labels, result: 'OK' }, succeeded);
        for (const [result, count] of errors) this.inc({ ...labels, result }, count);
      }
    },
  });
  scraped(registry).gaugeBy('method', 'fencepost_rpc_streams', 'Streams that clients have open to this node.', () =>
    methods.filter(({ labels }) => labels.kind === 'stream').map(({ labels, streams }) => [labels.method, streams]),
  );
  const addSeries = addLabelledHistogram(
    registry,
    'fencepost_rpc_seconds',
    'Time from receiving a unary call or a pipeline operation until its response.',
  );
  const method = (name: string, kind: Kind): MethodMeter => {
    const counts = new MethodCounts(name, kind, addSeries, log);
    methods.push(counts);
    return counts;
  };
  const operations = {
    acquire: method('Acquire', 'pipeline'),
    renew: method('Renew', 'pipeline'),
    release: method('Release', 'pipeline'),
    withdraw: method('Withdraw', 'pipeline'),
    unknown: method('Unknown', 'pipeline'),
  };
  return { method, operation: (type) => operations[type ?? 'unknown'] };
}
