import { describe, expect, it } from 'vitest';
import type { Domain } from '../../../src/base/ids.js';
import { SNAPSHOT_CHUNK_BYTES } from '../../../src/base/limits.js';
import type { Revision } from '../../../src/base/revision.js';
import type { EncodedRecord, Event } from '../../../src/core/replica/types.js';
import {
  isClientCall,
  throttleAfter,
  THROTTLED_CHUNK_BYTES,
  THROTTLED_ITEMS_PER_SECOND,
} from '../../../src/server/transport/snapshot-throttle.js';
import { recordKey } from '../../../src/wire/record/state.js';

/** The number of items that a throttled transfer sends in 10 ms. */
const ITEMS = THROTTLED_ITEMS_PER_SECOND / 100;
const leases = new Array<EncodedRecord>(ITEMS).fill({
  key: recordKey({ type: 'domain', domain: 'd' as Domain }),
  value: new Uint8Array(1_000),
});

describe('snapshot throttling', () => {
  it('waits for the rest of the time budget of a chunk', () => {
    expect(throttleAfter(leases, THROTTLED_CHUNK_BYTES, 3)).toEqual({ delayMs: 7, chunkBytes: THROTTLED_CHUNK_BYTES });
  });

  it('counts each finished request, although one record holds many', () => {
    const record = {
      key: recordKey({ type: 'finished', lastRevision: 1 as Revision }),
      value: new Uint8Array(100 * ITEMS),
    };
    expect(throttleAfter([record], THROTTLED_CHUNK_BYTES, 3).delayMs).toBe(7);
  });

  it('protects direct and forwarded calls, but not the calls that wait for the new member', () => {
    const counts = (type: string, call: string) => isClientCall({ type, call: { type: call } } as Event);
    expect([counts('call', 'acquire'), counts('forwarded', 'renew')]).toEqual([true, true]);
    expect([counts('forwarded', 'changeMembers'), counts('call', 'getStatus')]).toEqual([false, false]);
  });

  it('does not delay a transfer that is behind, and returns to small chunks when it keeps up', () => {
    let throttle = { delayMs: 0, chunkBytes: THROTTLED_CHUNK_BYTES };
    for (let chunk = 0; chunk < 10; chunk++) throttle = throttleAfter(leases, throttle.chunkBytes, 50);
    expect(throttle).toEqual({ delayMs: 0, chunkBytes: SNAPSHOT_CHUNK_BYTES });
    for (let chunk = 0; chunk < 10; chunk++) throttle = throttleAfter(leases, throttle.chunkBytes, 1);
    expect(throttle).toEqual({ delayMs: 9, chunkBytes: THROTTLED_CHUNK_BYTES });
  });
});
