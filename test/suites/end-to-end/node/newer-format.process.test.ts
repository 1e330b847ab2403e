import { expect, test } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { openStore } from '../../../../src/server/storage/open.js';
import { logWrite, Reports } from '../../../server/storage/fixtures.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

test('a log entry in a newer format ends the node with the advice to start a newer version', async () => {
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  const node = cluster.node();
  await cluster.kill(node);
  const store = await openStore(node.dataDir, { cluster: 'test', node: node.name as NodeId });
  const { entries, compactionPoint, hard } = store.loaded;
  const index = (entries.at(-1) ?? compactionPoint).index + 1;
  const reports = new Reports();
  store.listen(reports);
  // The payload is a Command whose only field is the format 99.
  const entry = { index, term: hard.term, kind: 'command', payload: Uint8Array.of(0x08, 99) } as const;
  store.write(logWrite(1, hard.term, [entry], { hard }));
  await reports.until('written 1');
  await store.close();

  cluster.start(node);
  expect(await node.exited).toBe(1);
  await until('the advice', () => /has format 99.*it is not damaged/.test(node.log), { more: () => node.log });
});
