import { expect, it } from 'vitest';
import { showWaiting } from '../../../src/cli/run/waiting.js';
import type { DomainInfo } from '../../../src/client/views.js';

const HOLDER = 'ops@host';

/** Returns the last line after two reads. Each read lists waiters by their age in seconds at the start of the wait. */
async function positionAfter(...reads: number[][]): Promise<string | undefined> {
  const start = Date.now();
  const done = new AbortController();
  const lines: string[] = [];
  const get = () => {
    const ages = reads.shift() ?? [];
    const waiters = ages.map((age) => ({ holder: HOLDER, metadata: {}, queuedAt: new Date(start - age * 1_000) }));
    if (reads.length === 0)
      setImmediate(() => {
        done.abort();
      });
    return Promise.resolve({ waiters, queueLength: waiters.length } as unknown as DomainInfo);
  };
  await showWaiting({ get }, { domain: 'jobs', holder: HOLDER }, (line) => lines.push(line), done.signal);
  return lines.at(-1);
}

it.concurrent('finds its own request when the first read shows only an earlier one of the same name', async () => {
  expect(await positionAfter([5], [5, -60])).toBe('Waiting for jobs; position 2 in the queue.');
});

it.concurrent('keeps its position when a later request has the same name', async () => {
  expect(await positionAfter([-60], [-60, -61])).toBe('Waiting for jobs; position 1 in the queue.');
});
