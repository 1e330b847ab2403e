import { join } from 'node:path';
import type { GuardedStore, GuardSubject } from '../../src/guard/conformance/index.js';
import {
  createFenceFile,
  type DurableMemoryFence,
  durableMemoryFence,
  type FencedLease,
  fenceFile,
  type MemoryFence,
  memoryFence,
  type MemoryWork,
} from '../../src/guard/memory.js';
import { temporaryFolder } from '../support/cleanup.js';
import { OBSERVED, observed } from './outcomes.js';
import { builtModule, killMidOperation } from './killed.js';
import { describeConformance } from './suite.js';

type Rows = Map<string, string>;

const ENDS = 'fences and data are lost together with the process';

function storeOf(rows: Rows, fence: MemoryFence<Rows> | DurableMemoryFence<Rows>): GuardedStore {
  const row = (domain: string, item: string): string => `${domain} ${item}`;
  const put =
    (domain: string, item: string, value: string, between: () => Promise<void>): MemoryWork<Rows, void> =>
    async (act) => {
      await between();
      await act((data) => {
        data.set(row(domain, item), value);
      });
    };
  return {
    open: (lease) => observed(() => fence.fenced(lease, () => undefined)),
    write: (lease, item, value, between) =>
      observed(() => fence.fenced(lease, put(lease.domain, item, value, between))),
    read: (domain, item) => Promise.resolve(rows.get(row(domain, item))),
    close: () => Promise.resolve(),
    remove: (lease, item) =>
      observed(() => fence.fenced(lease, (act) => act((data) => data.delete(row(lease.domain, item))))),
    writeAll: (leases: readonly FencedLease[], item, value) =>
      observed(() =>
        fence.fenced(leases, (act) =>
          act((data) => {
            for (const { domain } of leases) data.set(row(domain, item), value);
          }),
        ),
      ),
    maxJump: 631_152_000_000_000n,
    async reset(lease) {
      await fence.reset(lease);
    },
    async allowIssuer(domain, cluster) {
      await fence.allowIssuer(domain, cluster);
    },
  };
}

const HANG_IN_WORK = `
import { durableMemoryFence, fenceFile } from '${builtModule('guard/memory.js')}';
const fence = await durableMemoryFence({}, fenceFile(process.argv[1]));
await fence.fenced(JSON.parse(process.argv[2]), () => new Promise(() => console.log('acting')));`;

/** The rows stand for a device, so they outlive the guard. */
async function createDurable(): Promise<GuardedStore> {
  const file = join(temporaryFolder(), 'fences');
  const rows: Rows = new Map();
  await createFenceFile(file);
  const start = () => durableMemoryFence(rows, fenceFile(file), OBSERVED);
  const fence = await start();
  const restart = async (): Promise<void> => {
    await fence.close();
    Object.assign(fence, await start());
  };
  return {
    ...storeOf(rows, fence),
    restart,
    async writeAndCrash(lease, item, value) {
      await fence.close();
      await killMidOperation(HANG_IN_WORK, file, JSON.stringify({ ...lease, token: String(lease.token) }));
      rows.set(`${lease.domain} ${item}`, value);
      await restart();
    },
    close: () => fence.close(),
  };
}

const SKIPS = {
  'lost response': 'an in-process call has no response to lose',
  'write without a lease': 'the guard cannot see writes that bypass it',
};

const MEMORY: GuardSubject = {
  name: 'in-process',
  create() {
    const rows: Rows = new Map();
    return Promise.resolve(storeOf(rows, memoryFence(rows, OBSERVED)));
  },
  skips: {
    'crash between check and commit': ENDS,
    restart: ENDS,
    'passage of time': 'fences are never evicted from memory',
    ...SKIPS,
  },
};

describeConformance(MEMORY);
describeConformance(
  {
    name: 'in-process, durable',
    create: createDurable,
    skips: { ...SKIPS, 'passage of time': 'fences are never evicted from the file' },
  },
  { rounds: 50 },
);
