// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Revision } from '../../../../src/base/revision.js';
import { leaseView } from '../../../../src/core/replica/reads/views.js';
import { bytesOf, type Change, footprintOf } from '../../../../src/core/replica/watch/changes.js';
import { ChangeRing } from '../../../../src/core/replica/watch/ring.js';
import * as any from '../../../wire/arbitraries.js';

const FIRST = 1_796_000_000_000_000 as Revision;

const change: fc.Arbitrary<Change> = fc.oneof(
  fc.tuple(any.lease, fc.constantFrom(0, 60_000)).map(([lease, minHoldMs]) => ({
    type: 'granted' as const,
    domain: lease.domain,
    lease: leaseView({ ...lease, minHoldMs }),
  })),
  fc
    .tuple(any.finishedRequest, any.token, any.revision, fc.maxSafeNat())
    .map(([{ domain, reason, by, note }, token, currentToken, atUnixMs]) => {
      return { type: 'ended' as const, domain, token, reason, by, note, currentToken, atUnixMs };
    }),
  fc.record({ type: fc.constant('queueChanged' as const), domain: any.domain, queueLength: any.uint32 }),
);
const entries = fc.array(fc.array(change, { minLength: 1, maxLength: 3 }), { maxLength: 30, size: 'max' });

it('the ring behaves like a list of revisions that is trimmed to its limits', async () => {
  const property = fc.property(entries, fc.nat(8_000), fc.nat(20_000), fc.nat(40), (all, bytes, footprint, clearAt) => {
    const ring = new ChangeRing(FIRST);
    let model: { revision: Revision; changes: Change[] }[] = [];
    let oldest: number = FIRST;
    const total = (sizeOf: (each: Change) => number): number =>
      model.flatMap(({ changes }) => changes).reduce((sum, each) => sum + sizeOf(each), 0);
    for (const [n, changes] of all.entries()) {
      // Entries without changes leave gaps between the revisions.
      const revision = (FIRST + 2 * n) as Revision;
      if (n === clearAt) {
        ring.clear(revision);
        [model, oldest] = [[], revision];
      }
      ring.append(revision, changes, bytes, footprint);
      model.push({ revision, changes });
      while (model.length > 1 && (total(bytesOf) > bytes || total(footprintOf) > footprint)) {
        oldest = (model.shift()?.revision ?? 0) + 1;
      }
    }
    expect(ring.oldest).toBe(oldest);
    let start = ring.positionOf(FIRST);
    for (const { revision, changes } of model) {
      expect([ring.positionOf((revision - 1) as Revision), ring.positionOf(revision)]).toEqual([start, start]);
      expect(ring.endOfRevision(start)).toBe(start + changes.length);
      const read = changes.map((_, at) => [
        ring.revisionAt(start + at),
        ring.changeAt(start + at),
        ring.bytesAt(start + at),
      ]);
      expect(read).toEqual(changes.map((each) => [revision, each, bytesOf(each)]));
      start += changes.length;
    }
    expect(start).toBe(ring.end);
  });
  await fc.assert(property, { numRuns: 50 });
});
