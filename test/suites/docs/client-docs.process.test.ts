import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestServer } from 'fencepost/testing';
import { describe, expect, it } from 'vitest';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { runOf } from '../../support/gate.js';
import { ROOT } from '../../support/processes/package.js';
import { editionsOf, TODAY } from '../compat/editions.js';

it('the test cluster of docs/test-your-application.md runs unchanged', async () => {
  const [code = ''] = blocksIn(readFileSync(join(ROOT, 'docs/test-your-application.md'), 'utf8'), 'js');
  await using project = await UserProject.create();
  expect(await project.run({ language: 'js', code })).toBe('true\ntrue\n');
});

/** The tests of these guides assemble one application from several blocks, and run only today's. */
const ASSEMBLED_GUIDES = ['adopt', 'migrations', 'one-job-per-key', 'telemetry'];

for (const edition of await editionsOf('docs/client.md', 'js', 'ts'))
  it(`the example in the client's manual of ${edition.version} runs unchanged`, runOf(edition), async () => {
    const outputs = await outputsOf(blocksIn(edition.text, 'js', 'ts'));
    expect(outputs).toEqual([expect.stringMatching(/^true\nThe lease of orders\/eu .*force_released/)]);
  });

describe('programs of the last release', () => {
  it.for(ASSEMBLED_GUIDES)('the guide %s has no released program that goes untested', async (guide) => {
    // The tests of the queue workers and of the Python client run every edition of these guides' Python.
    const python = ['one-job-per-key', 'migrations'].includes(guide) ? [] : ['python'];
    const editions = await editionsOf(`docs/guides/${guide}.md`, 'js', 'ts', 'go', 'java', ...python);
    const versions = editions.map(({ version }) => version);
    expect(versions, "make the guide's test run every result of editionsOf").toEqual([TODAY]);
  });
});

/** Runs programs against a test server. Only their addresses are replaced. */
async function outputsOf(programs: readonly string[]): Promise<string[]> {
  await using project = await UserProject.create();
  const server = await startTestServer();
  try {
    const outputs: string[] = [];
    for (const program of programs) {
      const code = program.replace(/\['127\.0\.0\.1:7101'[^\]]*\]/g, JSON.stringify(server.endpoints));
      outputs.push(await project.run({ language: 'ts', code }));
    }
    return outputs;
  } finally {
    await server.stop();
  }
}
