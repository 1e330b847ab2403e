/** Reads the payloads that a claim has left out. Inside the claim, their transfer would hold up every other domain. */
import { withTimeout } from '../../core/timeout.js';
import { takeConnection, watchUntilGivenBack } from '../borrow.js';
import { literal, type PostgresPool, type PostgresResult } from '../transaction.js';
import { setOptions } from './exchange.js';
import { untilAborted } from './stopping.js';

/** Returns the JSON of a claimed message. */
export type ReadPayload = (id: string, stop: AbortSignal) => Promise<string>;

/** The reads run one at a time, so they leave the claims a connection and a fair part of the link. */
export function payloadReader(pool: PostgresPool, queue: string, limitMs: number): ReadPayload {
  let previous: Promise<unknown> = Promise.resolve();
  return (id, stop) => {
    const reading = previous.then(async () => {
      stop.throwIfAborted();
      const timeout = new AbortController();
      return await withTimeout(read(pool, queue, id, AbortSignal.any([stop, timeout.signal])), limitMs, () => {
        const error = new Error(`the database did not send it within ${limitMs} ms: check the link, or discard it`);
        timeout.abort(error);
        return error;
      });
    });
    previous = reading.then(ignore, ignore);
    return untilAborted(reading, stop).catch((cause: unknown) => {
      throw new Error('the large payload could not be read', { cause });
    });
  };
}

const ignore = (): undefined => undefined;

async function read(pool: PostgresPool, queue: string, id: string, signal: AbortSignal): Promise<string> {
  const sql = `${setOptions({ payload_of: id })};
    select payload::text as json from fencing.outbox_claim(${literal(queue)}, 0, 0)`;
  const connection = await takeConnection(pool);
  const giveBack = watchUntilGivenBack(connection);
  try {
    // The driver returns an array of results for a multi-statement query.
    const results = (await untilAborted(connection.query(sql), signal)) as unknown as readonly PostgresResult[];
    const json = results.at(-1)?.rows[0]?.['json'];
    if (typeof json !== 'string') throw new Error('the database has no such pending message');
    giveBack({ reusable: true });
    return json;
  } catch (error) {
    // The transfer may still be running, or the connection leads to a standby that lags.
    giveBack({ reusable: false });
    throw error;
  }
}
