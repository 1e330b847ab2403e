import { cp, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { CURRENT } from '../../compat/build.js';
import { acquireOf } from '../../../core/replica/helpers.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

it('without repairs, a member that is started from a copy exits for good, and its directory can still be recovered', async () => {
  // Only the leader that the member acknowledged can prove the loss, so it must stay in office on a busy machine.
  await using cluster = await ProcessCluster.started({
    config: { autoRepair: false, electionMinMs: 2_000, electionMaxMs: 3_000 },
  });
  const leader = await cluster.untilLeader();
  const node = cluster.nodes.find((each) => each !== leader) ?? expect.fail('no follower');
  const home = dirname(node.dataDir);
  const copy = join(home, 'copy');
  await cluster.kill(node);
  await cp(node.dataDir, copy, { recursive: true });
  await cluster.callUntilSuccess(leader, acquireOf('d', { ttlMs: 60_000 }));
  cluster.start(node);
  await until('the member to catch up', async () =>
    (await cluster.status(leader)).members.every(({ lag }) => lag === 0),
  );
  await cluster.kill(node);
  await rm(node.dataDir, { recursive: true });
  await rename(copy, node.dataDir);

  cluster.start(node);
  expect(await node.exited).toBe(1);
  await until('the advice', () => /started from a copy.*fencepost member replace/.test(node.log));
  await cluster.kill(...cluster.nodes.filter((each) => each !== node));
  cluster.start(node);
  expect(await node.exited).toBe(1);
  await until('the recorded reason', () => /RETIRED.*started from a copy/.test(node.log));
  const terms = ['--floor', '1', '--grant-freeze', '0s'];
  await CURRENT.command(['recover', '--from', node.dataDir, '--save', 'a.backup', '--data-dir', 'new', ...terms], home);
});
