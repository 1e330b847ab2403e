/** Runs the recipe of docs/guides/coming-from.md on the real node-cron. */
import { readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { startTestServer } from '../../../src/testing/server.js';
import { FULL_TAG } from '../../support/gate.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { execute } from '../../support/processes/child.js';

const [RECIPE = ''] = blocksIn(readFileSync('docs/guides/coming-from.md', 'utf8'), 'js');
const EXIT_AFTER_RUN = `for (const task of cron.getTasks().values()) task.on('execution:finished', () => process.exit());`;

it('a host whose schedule fires after another has finished skips the job', { tags: [FULL_TAG] }, async () => {
  await using server = await startTestServer();
  await using project = await UserProject.create();
  symlinkSync(resolve('test/support/third-party/node_modules/node-cron'), join(project.home, 'node_modules/node-cron'));
  const words = ['--input-type=module', '--eval', RECIPE.replace("'0 * ", "'* * * ") + EXIT_AFTER_RUN];
  const host = () =>
    execute(process.execPath, words, { cwd: project.home, env: { FENCEPOST_ENDPOINTS: server.endpoints.join() } });
  expect((await host()).stdout).toMatch(/report under token \d{16}/);
  expect((await host()).stdout).not.toContain('report');
});
