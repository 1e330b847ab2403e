/** What lets a real node bootstrap, and that none of it survives the loss of the data. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { NOTHING, run } from '../../../cli/kit.js';
import { endWithTest, temporaryFolder } from '../../../support/cleanup.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe } from '../../../support/processes/http.js';
import { fencepost } from '../../../support/processes/package.js';
import { until } from '../../../support/until.js';

const WAITS = 'old holders may still run';

it('a permit starts one cluster, whether it is in the data directory or names it', async () => {
  await using cluster = await ProcessCluster.create({ nodes: 1 });
  const node = cluster.node();
  const bootstrapPermitFile = join(temporaryFolder(), 'directories');
  await cluster.configure(node, { form: false, bootstrapPermitFile });
  const startEmpty = async (): Promise<void> => {
    await cluster.kill(node);
    await cluster.wipe(node);
    cluster.start(node);
    await until('the wait', () => node.log.includes(WAITS), { more: () => node.log });
  };

  await startEmpty();
  const page = await probe(node, '/empty-directory');
  writeFileSync(bootstrapPermitFile, `another\n${page.replace('200 ', '')}`);
  await cluster.untilLeader();
  expect(await probe(node, '/empty-directory')).toMatch(/^409/);

  await startEmpty();
  expect(await run(`allow-bootstrap ${node.dataDir}`, NOTHING)).toMatchObject({ code: 0 });
  await cluster.untilLeader();
  await until('the end of the permit', () => !existsSync(join(node.dataDir, 'BOOTSTRAP')));
});

it('--form has no effect in a systemd service', async () => {
  await using cluster = await ProcessCluster.create({ nodes: 1 });
  const wrapper = ['sh', '-c', 'SYSTEMD_EXEC_PID=$$ exec "$0" "$@"'];
  const node = endWithTest(fencepost(['start', '--form', '--config', `${cluster.node().dataDir}.json`], { wrapper }));
  await node.until('the wait', () => node.output.includes(WAITS));
  expect(node.output).toContain('--form has no effect in a service');
});
