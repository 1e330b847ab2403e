/** A dispatcher's warnings. With the default options, it also warns when a message blocks the later messages of its domain. */
import { type Send, textOf } from './delivery.js';
import { rareWarning } from './rare-warning.js';
import type { DispatcherOptions, ParkedMessage } from './types.js';

/** A message reaches this attempt after about nine minutes. */
const WARNED_ATTEMPT = 10;

export function parkedReporter({ queue, keepOrder, onParked }: DispatcherOptions): (message: ParkedMessage) => void {
  const blocks = keepOrder === false ? '' : 'The later messages of its domain wait for it, unless keepOrder is false. ';
  return (message) => {
    if (onParked === undefined || keepOrder === undefined) {
      const { id, domain, attempts, error } = message;
      process.emitWarning(
        `message ${id} of ${domain} is parked after attempt ${attempts}: ${JSON.stringify(error)}. ` +
          `${blocks}Run fencepost outbox status ${queue}`,
      );
    }
    onParked?.(message);
  };
}

export function warningOfFailures({ queue, maxAttempts, retryForMs }: DispatcherOptions, send: Send): Send {
  if (maxAttempts !== undefined || retryForMs !== undefined) return send;
  const warn = rareWarning();
  return async (claimed, abort) => {
    const result = await send(claimed, abort);
    if (result.failure?.park === false && Number(claimed.attempt) >= WARNED_ATTEMPT) {
      warn(
        `message ${claimed.id} of ${claimed.domain} has failed ${claimed.attempt} times: ${JSON.stringify(result.failure.error)}. ` +
          `The later messages of its domain wait for it. Run fencepost outbox status ${queue}`,
      );
    }
    return result;
  };
}

export function warnOfOutage(queue: string): (error: unknown) => void {
  const warn = rareWarning();
  return (error) => {
    warn(`the dispatcher of the outbox ${queue} waits for its database: ${textOf(error)}`);
  };
}
