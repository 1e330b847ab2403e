import { join } from 'node:path';
import type { GuardedStore } from '../../src/guard/conformance/index.js';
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
import { type Call, OBSERVED, through } from './calls.js';
import { builtModule, killMidOperation } from './killed.js';
import { describeConformance, type Subject } from './suite.js';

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
    async open(lease) {
      const opened = await fence.open(lease);
      if (opened.status !== 'applied') return opened;
      return {
        ...opened,
        value: { write: (item, value, between) => opened.value.run(put(lease.domain, item, value, between)) },
      };
    },
    write: (lease, item, value, between) => fence.run(lease, put(lease.domain, item, value, between)),
    read: (domain, item) => Promise.resolve(rows.get(row(domain, item))),
    close: () => Promise.resolve(),
    remove: (lease, item) => fence.run(lease, (act) => act((data) => data.delete(row(lease.domain, item)))),
    writeAll: (leases: readonly FencedLease[], item, value) =>
      fence.run(leases, (act) =>
        act((data) => {
          for (const { domain } of leases) data.set(row(domain, item), value);
        }),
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
await fence[process.argv[3]](JSON.parse(process.argv[2]), () => new Promise(() => console.log('acting')));`;

/** The rows stand for a device, so they outlive the guard. */
async function createDurable(call: Call): Promise<GuardedStore> {
  const file = join(temporaryFolder(), 'fences');
  const rows: Rows = new Map();
  await createFenceFile(file);
  const start = async () => through(call, await durableMemoryFence(rows, fenceFile(file), OBSERVED));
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
      await killMidOperation(HANG_IN_WORK, file, JSON.stringify({ ...lease, token: String(lease.token) }), call);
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

const MEMORY: Subject = {
  name: 'in-process',
  create(call) {
    const rows: Rows = new Map();
    return Promise.resolve(storeOf(rows, through(call, memoryFence(rows, OBSERVED))));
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
