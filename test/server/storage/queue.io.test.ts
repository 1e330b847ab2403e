import { afterAll, expect, it } from 'vitest';
import { createExecutor, type ExecutorPorts } from '../../../src/server/node/executor.js';
import type { Store } from '../../../src/core/replica/ports.js';
import type { Replica } from '../../../src/core/replica/replica.js';
import { prepareDirectory } from '../../../src/server/storage/directory.js';
import { storeGenesis } from '../../../src/server/storage/initialize.js';
import { openStore } from '../../../src/server/storage/open.js';
import { entries, EXPECTED, freshPath, genesisFor, logWrite, memberA, meta, removePaths, SUMMARY } from './fixtures.js';

afterAll(removePaths);

const CHUNK = { term: 1, request: 1, meta: meta(5, 1), summary: SUMMARY, records: [] };

it.each<[string, (store: Store) => void]>([
  [
    'a gap in the log',
    (store) => {
      store.write(logWrite(1, 1, entries(3, 4, 1)));
    },
  ],
  [
    'a chunk out of order',
    (store) => {
      store.stage({ ...CHUNK, sequence: 1, total: undefined });
    },
  ],
  [
    'an install without a staged snapshot',
    (store) => {
      store.write(logWrite(1, 1, [], { install: CHUNK.meta }));
    },
  ],
  [
    'an install with a wrong sum',
    (store) => {
      store.stage({ ...CHUNK, sequence: 0, total: { count: 0, digest: 'f' } });
      store.write(logWrite(1, 1, [], { install: CHUNK.meta }));
    },
  ],
])('%s stops the node as a failed assertion, not as a disk failure', async (_, misuse) => {
  const path = await freshPath();
  const directory = await prepareDirectory(path, EXPECTED);
  await storeGenesis(path, genesisFor(directory), memberA(directory));
  const store = await openStore(path, EXPECTED);
  const cause = await new Promise((failed) => {
    const ports = { store, peers: { chunkStaged: () => undefined }, schedule: () => undefined, observer: { failed } };
    createExecutor({} as Replica, ports as unknown as ExecutorPorts);
    misuse(store);
  });
  await store.close();
  expect(cause).toBe('assertion');
});
