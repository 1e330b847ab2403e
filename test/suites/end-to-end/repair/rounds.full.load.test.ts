import { expect, it } from 'vitest';
import { createRandom } from '../../../../src/base/random.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { damageData, damageManifest, linesOf, REPAIRED, untilVoter } from '../../../support/processes/repairs.js';
import { Work } from '../../../support/processes/work.js';
import { until } from '../../../support/until.js';

const REPAIR_AFTER = {
  wipe: { cause: 'empty', method: 'replace' },
  'flip at rest': { cause: 'damaged', method: 'replace' },
  'flip while running': { cause: 'damaged', method: 'rewrite' },
};

/**
 * The 20 rounds, as a fault and the index of its node. A node has at most two flips between two wipes, because a third would
 * stop it. A running node has just started when its bit flips, so its next scrub is at most 20 s away.
 */
// prettier-ignore
const ROUNDS: readonly (readonly [keyof typeof REPAIR_AFTER, number])[] = [
  ['wipe', 0], ['flip while running', 0], ['wipe', 1], ['wipe', 2],
  ['flip at rest', 0], ['flip at rest', 1], ['flip at rest', 2],
  ['wipe', 0], ['wipe', 1], ['flip while running', 1], ['wipe', 2],
  ['flip at rest', 0], ['flip at rest', 1], ['flip at rest', 2],
  ['wipe', 0], ['wipe', 1], ['wipe', 2], ['flip while running', 2],
  ['flip at rest', 0], ['flip at rest', 1],
];

it('a cluster under load survives 20 lost or damaged disks without a command', async () => {
  await using cluster = await ProcessCluster.started();
  await using work = await Work.on(cluster.nodes);
  const random = createRandom(1);

  for (const [round, [fault, at]] of ROUNDS.entries()) {
    const node = cluster.node(at);
    const what = `the repair of round ${round + 1} (${fault}, ${node.name})`;
    if (fault === 'flip while running') await damageManifest(node);
    else {
      await cluster.kill(node);
      await (fault === 'wipe' ? cluster.wipe(node) : damageData(node, random));
      cluster.start(node);
    }
    const expected = REPAIR_AFTER[fault];
    const repair = await until(what, () => linesOf(node, REPAIRED).find(({ method }) => method === expected.method), {
      everyMs: 100,
      more: () => cluster.logs(),
    });
    expect(repair, what).toMatchObject(expected);
    await untilVoter(cluster, node);
    await work.expectHealthy();
  }

  for (const node of cluster.nodes) await untilVoter(cluster, node);
});
