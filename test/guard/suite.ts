/** Registers the conformance kit as Vitest tests. */
import { randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { retryUntilSettled } from '../../src/guard/conformance/check.js';
import { conformanceCases, type ConformanceOptions, type GuardSubject } from '../../src/guard/conformance/index.js';
import { EXTENDED_TAG, IS_EXTENDED, sized } from '../support/gate.js';
import { viaJson } from './json.js';

/** Only a hung case reaches this limit. On a busy machine, the full race on DynamoDB Local takes about three minutes. */
const LIMIT_MS = sized(180_000, 600_000);
/** The gate shortens the race of two holders, which takes most of a suite's time. */
const GATE_ROUNDS = 50;

/**
 * Registers a test for each case that applies to the guard. A skipped case gets no test, so it cannot count as passed.
 * The subject gives the reason for each skip. A store with a slow client can lower `rounds`.
 */
export function describeConformance(subject: GuardSubject, options: ConformanceOptions = {}): void {
  const settings = { limitMs: LIMIT_MS, otherIssuers: true, ...options, ...(!IS_EXTENDED && { rounds: GATE_ROUNDS }) };
  describe(`conformance of ${subject.name}`, () => {
    for (const { name, skipped, run } of conformanceCases(subject, settings)) {
      const tags = name === 'two holders racing' ? [EXTENDED_TAG] : [];
      if (skipped === undefined) it(name, { timeout: LIMIT_MS + 1_000, tags }, run);
    }
    it('accepts readers that create or raise a fence together, with one token', async () => {
      const store = await subject.create();
      onTestFinished(() => store.close());
      const lease = { domain: `readers/${randomUUID()}`, cluster: 'prod', incarnation: 'a'.repeat(32) };
      const openTogether = async (token: bigint): Promise<string[]> => {
        const readers = Array.from({ length: 4 }, () => retryUntilSettled(() => store.open({ ...lease, token })));
        return [...new Set((await Promise.all(readers)).map(({ status }) => status))];
      };
      expect(await openTogether(5n)).toEqual(['applied']);
      expect(await openTogether(7n)).toEqual(['applied']);
      expect(await openTogether(5n)).toEqual(['stale']);
    });
    it('a stale outcome survives JSON.stringify', async () => {
      const store = await subject.create();
      onTestFinished(() => store.close());
      const lease = { domain: `json/${randomUUID()}`, token: 6n, cluster: 'prod', incarnation: 'a'.repeat(32) };
      await store.open(lease);
      const late = await store.write({ ...lease, token: 5n }, 'item', 'late', () => Promise.resolve());
      expect(viaJson(late)).toEqual({ status: 'stale', fence: '6' });
    });
  });
}
