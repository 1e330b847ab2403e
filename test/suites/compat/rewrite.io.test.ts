/** A rewrite compares digests, so this build must encode each record exactly as the earlier builds did. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ownerOf } from '../../../src/server/storage/directory.js';
import { nodeFiles } from '../../../src/base/os/files.js';
import { openStore } from '../../../src/server/storage/open.js';
import { Reports } from '../../server/storage/fixtures.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { readFixtures } from './manifest.js';

test.for(readFixtures())('data of format $format can be written again from memory', async ({ folder }) => {
  const path = join(temporaryFolder(), 'data');
  await cp(join(folder, 'nodes', 'n1'), path, { recursive: true });
  const store = await openStore(path, await ownerOf(path, nodeFiles));
  const reports = new Reports();
  store.listen(reports);
  const { summary, records, compactionPoint, entries } = store.loaded;
  store.rewrite({ summary, records: [...records], compactionIndex: compactionPoint.index, entries, repairs: [] });
  await reports.until('rewritten');
  await store.close();
  expect(reports.latest).toEqual({ type: 'rewritten', error: undefined });
});
