/** A request id takes effect at most once. The table keeps only three requests, so most retries follow an eviction. */
// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/core/lease/commands.js';
import { liveCount } from '../../../src/core/lease/lookup.js';
import type { Lease } from '../../../src/core/lease/types.js';
import { acquire, emptyState, expire, granted, next, others, release, resultOf, withdraw } from './kit.js';
import { sized } from '../../support/gate.js';

describe('a duplicate Acquire that arrives after evictions', () => {
  it('finds its live lease, because the id of a live lease is never evicted', () => {
    const state = emptyState({ keep: 3 });
    const command = acquire(state, 'a', 1);
    const first = resultOf(state, command);
    others(state, 1_000, 100);
    expect(resultOf(state, command)).toEqual(first);
    expect(liveCount(state)).toBe(1);
  });

  it('is too old, and is not granted again, if its lease was released', () => {
    const state = emptyState({ keep: 3 });
    const command = acquire(state, 'a', 1);
    const lease = granted(state, 'a', 1, command);
    next(state, release(lease));
    expect(resultOf(state, command).type).toBe('ended');
    others(state, 3, 100);
    expect(resultOf(state, command)).toEqual({ type: 'tooOld', forgotten: lease.token + 1 });
    expect(liveCount(state)).toBe(0);
  });

  it('is too old if a Withdraw overtook it', () => {
    const state = emptyState({ keep: 3 });
    const command = acquire(state, 'a', 1);
    next(state, withdraw('a', 1));
    expect(resultOf(state, command).type).toBe('ended');
    others(state, 3, 100);
    expect(resultOf(state, command).type).toBe('tooOld');
    expect(liveCount(state)).toBe(0);
  });

  it('does not block a new id that has seen the revision of the rejection', () => {
    const state = emptyState({ keep: 3 });
    const old = acquire(state, 'a', 1);
    others(state, 4, 100);
    const refusal = resultOf(state, old);
    expect(refusal.type).toBe('tooOld');
    expect(resultOf(state, acquire(state, 'a', 2)).type).toBe('granted');
  });
});

describe('any number of duplicates, however late,', () => {
  // A client creates an id with its seen revision. Each message for that id may then arrive at any time, repeatedly.
  const message = fc.record({
    request: fc.nat({ max: 9 }),
    kind: fc.constantFrom(
      'acquire' as const,
      'acquire' as const,
      'release' as const,
      'withdraw' as const,
      'expire' as const,
      'other' as const,
    ),
  });

  it('grant a request at most once, and never after it was withdrawn', async () => {
    await fc.assert(
      fc.property(fc.array(message, { maxLength: 200, size: 'max' }), (messages) => {
        const state = emptyState({ keep: 3 });
        const made = new Map<number, Extract<Command, { type: 'acquire' }>>();
        const leases = new Map<number, Lease>();
        const withdrawn = new Set<number>();
        let spare = 1_000;
        for (const { request, kind } of messages) {
          const command = made.get(request) ?? acquire(state, `d/${request % 3}`, request);
          made.set(request, command);
          const lease = leases.get(request);
          if (kind === 'acquire') {
            for (const fresh of next(state, command).granted) {
              expect(lease, `request ${request} is granted a second time`).toBeUndefined();
              expect(withdrawn, `request ${request} was withdrawn`).not.toContain(request);
              leases.set(request, fresh);
            }
          } else if (kind === 'withdraw') {
            next(state, withdraw(command.domain, request));
            withdrawn.add(request);
          } else if (kind === 'other') {
            others(state, 2, (spare += 2));
          } else if (lease !== undefined) {
            next(state, kind === 'release' ? release(lease) : expire([lease]));
          }
        }
      }),
      { numRuns: sized(100, 500) },
    );
  });
});
