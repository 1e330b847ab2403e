/** The conformance kit as tests of this repository. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { conformanceCases, type ConformanceOptions, type GuardSubject } from '../../src/guard/conformance/index.js';
import { viaJson } from './json.js';

/** Only a broken run takes so long. */
const LIMIT_MS = 180_000;

/**
 * Every case is a test; for one that the guard skips, that its users are told so, and why. Fewer `rounds` of the race are for
 * stores whose clients are slow.
 */
export function describeConformance(subject: GuardSubject, options: ConformanceOptions = {}): void {
  describe(`conformance of ${subject.name}`, () => {
    const readme = readFileSync('docs/guards/custom.md', 'utf8').replace(/ +/g, ' ');
    for (const { name, skipped, run } of conformanceCases(subject, { limitMs: LIMIT_MS, ...options })) {
      if (skipped === undefined) it(name, run, LIMIT_MS + 1_000);
      else
        it(`${name}: not shown, and the documentation says why`, () => {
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
