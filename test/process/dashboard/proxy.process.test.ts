/** The dashboard behind a real nginx. */
import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freePort } from '../../../src/testing/processes/ports.js';
import { endWithTest, temporaryFolder } from '../../support/cleanup.js';
import { Child } from '../harness/child.js';
import { ProcessCluster } from '../harness/cluster.js';
import { chromiumMissing, openTab } from './browser.js';
import { acquireCall, grant } from './kit.js';

const env = { PATH: `${process.env['PATH'] ?? ''}:/usr/sbin` };

/** Chromium sends no Sec-Fetch-Site over plain HTTP, except to loopback. `/plain/` stands for another address. */
const LOCATIONS = {
  default: '',
  listed: 'if ($uri !~ "^/listed/(dashboard/|fencepost[.]v1[.]|$)") { return 403; }',
  host: 'proxy_set_header Host $host;',
  plain: 'proxy_set_header Sec-Fetch-Site "";',
  advised: 'proxy_set_header Sec-Fetch-Site ""; proxy_set_header Host $http_host;',
};

async function startNginx(upstream: string): Promise<number> {
  const port = await freePort();
  const home = temporaryFolder();
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const locations = Object.entries(LOCATIONS).map(
    ([path, settings]) => `location /${path}/ { proxy_pass http://${upstream}/; ${settings} }`,
  );
  writeFileSync(
    join(home, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
    http { access_log off; ${folders.join(' ')} server { listen 127.0.0.1:${port}; ${locations.join(' ')} } }`,
  );
  const nginx = endWithTest(new Child('nginx', ['-p', home, '-c', 'nginx.conf'], { env }));
  await nginx.until('nginx to listen', () => existsSync(join(home, 'nginx.pid')));
  return port;
}

it('works behind nginx, or names the setting to change', { tags: ['full'] }, async (context) => {
  context.skip(chromiumMissing !== undefined, chromiumMissing);
  context.skip(spawnSync('nginx', ['-v'], { env }).status !== 0, 'missing: apt-get install nginx');
  await using cluster = await ProcessCluster.started({ nodes: 1, config: { apiHosts: 'locks.localhost' } });
  const node = await cluster.untilLeader();
  await grant(cluster, node, acquireCall('orders/eu', 'ann'));
  const port = await startNginx(node.apiAddress);
  // Chromium resolves every name under localhost to loopback.
  const url = `http://locks.localhost:${port}`;
  await using tab = await openTab(`${url}/plain/`);
  await tab.untilText('#banner', /proxy_set_header Host \$http_host/);
  for (const path of ['default', 'listed', 'host', 'advised']) {
    await tab.page.goto(`${url}/${path}/`);
    await tab.untilText('#lease-rows, .event', /^orders\/eu ann .*\norders\/eu .* granted/);
  }
  expect(tab.problems).toEqual([]);
  await tab.page.goto(`http://unlisted.localhost:${port}/default/`);
  await tab.untilText('#banner', /unlisted\.localhost.*apiHosts/);
});
