/** Loads the recipes of docs/client.md twice in one process, as Next.js and Vite do. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startTestServer } from '../../../src/testing/server.js';
import { execute } from '../../support/processes/child.js';
import { readPlace, UserProject } from '../../support/snippets.js';

const RECIPES = readPlace('docs/client.md # Hot reloads and Next.js').match(/^ {4}.*/gm) ?? [];

const MODULE = `import { once } from 'node:events';
import { connect } from 'fencepost';
let resolve;
export const elected = new Promise((done) => (resolve = done));
const lead = (lease, stop) => (resolve(), once(stop, 'abort'));
${RECIPES.join('\n')}`;

const MAIN = `const first = await import('./module.mjs?first');
await first.elected;
const second = await import('./module.mjs?second');
await second.elected;
await first.client.withLease('job', {}, () => console.log('the first copy still works'));
globalThis.election.abort();
await first.client.close();`;

it('a second copy of a module wins the election, and leaves the first copy its client', async () => {
  await using server = await startTestServer();
  await using project = await UserProject.create();
  writeFileSync(join(project.home, 'module.mjs'), MODULE);
  const options = { cwd: project.home, env: { FENCEPOST_ENDPOINTS: server.endpoints.join() }, timeout: 60_000 };
  const { stdout } = await execute(process.execPath, ['--input-type=module', '--eval', MAIN], options);
  expect(stdout).toBe('the first copy still works\n');
});
