/** The dashboard behind a real nginx. */
import { expect, it } from 'vitest';
import { Nginx, nginxMissing } from '../../../support/third-party/nginx.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { chromiumMissing, openTab } from './browser.js';
import { acquireCall, grant } from './kit.js';

/** Chromium sends no Sec-Fetch-Site over plain HTTP, except to loopback. `/plain/` stands for another address. */
const LOCATIONS = {
  default: '',
  listed: 'if ($uri !~ "^/listed/(dashboard/|fencepost[.]v1[.]|$)") { return 403; }',
  host: 'proxy_set_header Host $host;',
  plain: 'proxy_set_header Sec-Fetch-Site "";',
  advised: 'proxy_set_header Sec-Fetch-Site ""; proxy_set_header Host $http_host;',
};

it('works behind nginx, or names the setting to change', { tags: ['full'] }, async (context) => {
  context.skip(chromiumMissing !== undefined, chromiumMissing);
  context.skip(nginxMissing !== undefined, nginxMissing);
  await using cluster = await ProcessCluster.started({ nodes: 1, config: { apiHosts: 'locks.localhost' } });
  const node = await cluster.untilLeader();
  await grant(cluster, node, acquireCall('orders/eu', 'ann'));
  const locations = Object.entries(LOCATIONS).map(
    ([path, settings]) => `location /${path}/ { proxy_pass http://${node.apiAddress}/; ${settings} }`,
  );
  await using nginx = await Nginx.start([{ locations: locations.join(' ') }]);
  const { port } = new URL(`http://${nginx.addresses.join()}`);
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
