/** Registers the conformance kit as Vitest tests. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { conformanceCases, type ConformanceOptions, type GuardSubject } from '../../src/guard/conformance/index.js';
import { IN_GATE } from '../support/gate.js';
import { viaJson } from './json.js';

/** Only a hung case reaches this limit. */
const LIMIT_MS = 180_000;
/** The gate shortens the race of two holders, which takes most of a suite's time. */
const GATE_ROUNDS = 50;

/**
 * Registers one test per case. For a skipped case, the test checks that `docs/guards/custom.md` lists the case with the
 * same reason. A store with a slow client can lower `rounds`.
 */
export function describeConformance(subject: GuardSubject, options: ConformanceOptions = {}): void {
  const settings = { limitMs: LIMIT_MS, ...options, ...(IN_GATE && { rounds: GATE_ROUNDS }) };
  describe(`conformance of ${subject.name}`, () => {
    const readme = readFileSync('docs/guards/custom.md', 'utf8').replace(/ +/g, ' ');
    for (const { name, skipped, run } of conformanceCases(subject, settings)) {
      if (skipped === undefined) it(name, run, LIMIT_MS + 1_000);
      else
        it(`${name}: is skipped, and the documentation gives the reason`, () => {
          expect(readme).toContain(`| ${subject.name} | ${name} | ${skipped} |`);
        });
    }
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
