/** Counts the round trips of a call on the wire. */
import { expect } from 'vitest';
import type { Adapter } from '../../suites/clients/conformance/adapter.js';
import type { Database } from './database.js';
import { succeeded } from './scenarios.js';
import { Stage } from './stage.js';
import { TripCounter } from './trip-counter.js';

/** The round trips of a call with one update, in the steady state. A library without `write` has no count for it. */
export interface RoundTrips {
  readonly fenced: number;
  readonly write?: number;
  /** Whether a new token takes the short path. */
  readonly raisesEarly?: true;
}

/** Only the short path writes its report without spaces. */
const RAISED_EARLY = '"status":"raised"';

/** `start` starts an adapter on a URL. */
export async function countRoundTrips(
  database: Database,
  start: (url: string) => Promise<Adapter>,
  hasWrite: boolean,
): Promise<RoundTrips> {
  /** The round trips of a connection from each update to its next one. */
  const gaps: number[] = [];
  /** The round trips from each early raise to the next update. */
  const raises: number[] = [];
  let flushes = 0;
  await using proxy = await TripCounter.start(database.url('app'), () => {
    let updatedAt = 0;
    let raisedAt: number | undefined;
    return {
      request(chunk) {
        if (chunk.includes('fencing.flush')) flushes++;
      },
      response(chunk, trips) {
        if (chunk.includes(RAISED_EARLY)) raisedAt = trips;
        if (!chunk.includes('UPDATE 1\0')) return;
        gaps.push(trips - updatedAt);
        if (raisedAt !== undefined) raises.push(trips - raisedAt);
        [updatedAt, raisedAt] = [trips, undefined];
      },
    };
  });
  await using adapter = await start(proxy.url);
  const stage = await Stage.start(adapter, database);
  // Drivers prepare a statement within its first six uses. A pool may add a ping to any call.
  const options = { repeat: 12 };
  const steady = (): number => Math.min(...gaps.splice(0).slice(8));
  succeeded(await stage.run(1, [{ sql: stage.plain() }], options));
  const fenced = steady();
  if (hasWrite) succeeded(await stage.write(1, [stage.add(1)], options).result());
  const write = hasWrite ? steady() : undefined;

  raises.length = 0;
  if (write === 1) {
    succeeded(await stage.write(2, [stage.add(1)]).result());
    expect(raises.splice(0), 'the batch of a new token').toEqual([0]);
  }
  await stage.run(3, [{ sql: stage.plain() }, { fail: true }]);
  const raisesEarly = raises.length > 0;
  expect(flushes > 0, 'a flush after failed work').toBe(raisesEarly);
  return { fenced, ...(write !== undefined && { write }), ...(raisesEarly && { raisesEarly }) };
}

/** On MySQL and MariaDB, the call that begins the transaction also raises the fence. */
export async function raisesWithoutRoundTrip(
  database: Database,
  start: (url: string) => Promise<Adapter>,
): Promise<void> {
  await using proxy = await TripCounter.start(database.url('app'));
  await using adapter = await start(proxy.url);
  const stage = await Stage.start(adapter, database);
  // A pool may add a ping to any call, so the cheapest call counts.
  const cheapest = async (tokens: readonly number[]): Promise<number> => {
    const counts = [];
    for (const token of tokens) {
      const before = proxy.trips;
      succeeded(await stage.run(token, [{ sql: stage.plain() }]));
      counts.push(proxy.trips - before);
    }
    return Math.min(...counts);
  };
  const underKnownToken = await cheapest([1, 1, 1, 1]);
  expect(await cheapest([2, 3, 4])).toBeLessThanOrEqual(underKnownToken);
}
