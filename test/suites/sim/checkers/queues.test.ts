/** Mutants prove FAIR and FREE. None needs SLOTS, so this test plants the wrong states. */
import { expect, it } from 'vitest';
import { domain, emptyState, granted } from '../../../core/lease/kit.js';
import { Coverage } from '../coverage.js';
import type { Step } from '../observation.js';
import { QueueChecker } from './queues.js';

it.each([
  ['pool#1', []],
  ['pool#2', ['SLOTS']],
  ['pool', ['SLOTS']],
  ['other#0', ['SLOTS']],
])('a lease of %s beside a semaphore "pool" with two slots gives %j', (name, expected) => {
  const lease = emptyState();
  lease.leases.set(domain(name), granted(lease, 'pool', 1, { slots: 2 }));
  const step = {
    process: { run: 1 },
    at: 0,
    events: [],
    effects: [],
    context: { lease, applied: 1 },
  } as unknown as Step;
  const codes: string[] = [];
  const checker = new QueueChecker(({ code }) => codes.push(code), new Coverage());
  checker.started(step.process);
  checker.stepped(step);
  expect(codes).toEqual(expected);
});
