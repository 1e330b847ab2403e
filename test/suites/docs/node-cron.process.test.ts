/** Runs the released recipe of docs/guides/coming-from.md on the real node-cron. The Next.js example has today's. */
import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { startTestServer } from '../../../src/testing/server.js';
import { FULL_TAG } from '../../support/gate.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { editionsOf } from '../compat/editions.js';
import { execute } from '../../support/processes/child.js';

const EXIT_AFTER_RUN = `for (const task of cron.getTasks().values()) task.on('execution:finished', () => process.exit());`;

it('a host whose schedule fires after another has finished skips the job', { tags: [FULL_TAG] }, async () => {
  const editions = await editionsOf('docs/guides/coming-from.md', 'js');
  const recipes = editions.flatMap(({ text }) => blocksIn(text, 'js')).filter((code) => code.includes('node-cron'));
  const [recipe = '', ...others] = recipes;
  expect(others, 'only one edition of the recipe is run').toEqual([]);
  await using server = await startTestServer();
  await using project = await UserProject.create();
  symlinkSync(resolve('test/support/third-party/node_modules/node-cron'), join(project.home, 'node_modules/node-cron'));
  const words = ['--input-type=module', '--eval', recipe.replace("'0 * ", "'* * * ") + EXIT_AFTER_RUN];
  const host = () =>
    execute(process.execPath, words, { cwd: project.home, env: { FENCEPOST_ENDPOINTS: server.endpoints.join() } });
  expect((await host()).stdout).toMatch(/report under token \d{16}/);
  expect((await host()).stdout).not.toContain('report');
});
