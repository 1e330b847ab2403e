/** Tests the waits against slow and dead nodes. The engine is a fake, and every sleep ends at once. */
import type { StartedTestContainer } from 'testcontainers';
import { expect, it, vi } from 'vitest';
import { untilLeader, untilReady } from '../../../src/testing/testcontainers/probes.js';

const engine = vi.hoisted(() => ({ polls: 0 }));
vi.mock('node:timers/promises', () => ({
  setTimeout: (_ms: number, value: unknown) => new Promise((resolve) => setImmediate(resolve, value)),
}));
vi.mock('testcontainers', () => ({
  getContainerRuntimeClient: () => ({
    container: {
      list: () => {
        engine.polls++;
        return ['n1', 'n2', 'n3'].map((Id) => ({ Id }));
      },
    },
  }),
}));

const FOLLOWER = 'fencepost_term 2\n';
const LEADER = `${FOLLOWER}fencepost_role{role="leader"} 1\n`;

/** Returns three nodes whose probes end only on `respond`, and a list of the probes that were started. */
function slowNodes() {
  const probes: { id: string; end: (output: string) => void }[] = [];
  const containerOf = (id: string) => ({
    getId: () => id,
    exec: async () => ({ exitCode: 0, output: await new Promise((end) => probes.push({ id, end })) }),
  });
  const nodes = new Map(['n1', 'n2', 'n3'].map((id) => [id, containerOf(id) as unknown as StartedTestContainer]));
  const respond = (id: string, output: string) => probes.find((probe) => probe.id === id)?.end(output);
  return { nodes, probes, respond };
}

async function severalPolls(): Promise<void> {
  const enough = engine.polls + 5;
  while (engine.polls < enough) await new Promise(setImmediate);
}

it('starts no second probe beside a slow one, and uses its late response', async () => {
  const { nodes, probes, respond } = slowNodes();
  const ready = untilReady(nodes, 60_000);
  await severalPolls();
  respond('n1', 'ready');
  await severalPolls();
  expect(probes).toHaveLength(3);
  respond('n2', 'ready');
  respond('n3', 'ready');
  await ready;
});

it('finds the leader from responses that arrive far apart, while one node is silent', async () => {
  const { nodes, probes, respond } = slowNodes();
  const leader = untilLeader(nodes);
  await severalPolls();
  respond('n2', LEADER);
  await severalPolls();
  expect(probes.filter(({ id }) => id === 'n1')).toHaveLength(1);
  respond('n3', FOLLOWER);
  expect(await leader).toBe('n2');
});
