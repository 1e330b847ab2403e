import { describe, expect, it } from 'vitest';
import { SNAPSHOT_CHUNK_BYTES } from '../../src/base/limits.js';
import type { StateRecord } from '../../src/lease/types.js';
import { paceAfter, PACED_CHUNK_BYTES, PACED_ITEMS_PER_SECOND } from '../../src/transport/snapshot-pace.js';

/** The number of items that a paced transfer sends in 10 ms. */
const ITEMS = PACED_ITEMS_PER_SECOND / 100;
const leases = new Array<StateRecord>(ITEMS).fill({ type: 'domain' } as StateRecord);

describe('snapshot pacing', () => {
  it('waits for the rest of the time budget of a chunk', () => {
    expect(paceAfter(leases, PACED_CHUNK_BYTES, 3)).toEqual({ delayMs: 7, chunkBytes: PACED_CHUNK_BYTES });
  });

  it('counts each finished request, although one record holds many', () => {
    const record = { type: 'finished', requests: { length: ITEMS } } as StateRecord;
    expect(paceAfter([record], PACED_CHUNK_BYTES, 3).delayMs).toBe(7);
  });

  it('does not delay a transfer that is behind, and returns to small chunks when it keeps up', () => {
    let pace = { delayMs: 0, chunkBytes: PACED_CHUNK_BYTES };
    for (let chunk = 0; chunk < 10; chunk++) pace = paceAfter(leases, pace.chunkBytes, 50);
    expect(pace).toEqual({ delayMs: 0, chunkBytes: SNAPSHOT_CHUNK_BYTES });
    for (let chunk = 0; chunk < 10; chunk++) pace = paceAfter(leases, pace.chunkBytes, 1);
    expect(pace).toEqual({ delayMs: 9, chunkBytes: PACED_CHUNK_BYTES });
  });
});
