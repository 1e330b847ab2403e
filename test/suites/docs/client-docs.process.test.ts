import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestServer } from 'fencepost/testing';
import { describe, expect, it } from 'vitest';
import { releasedFiles, requireRelease } from '../compat/history.js';
import { isBefore, RELEASES } from '../compat/releases.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { ROOT } from '../../support/processes/package.js';
import { editionsOf, TODAY } from '../compat/editions.js';
import { FULL_TAG } from '../../support/gate.js';

it('the test cluster of docs/test-your-application.md runs unchanged', async () => {
  const [code = ''] = blocksIn(readFileSync(join(ROOT, 'docs/test-your-application.md'), 'utf8'), 'js');
  await using project = await UserProject.create();
  expect(await project.run({ language: 'js', code })).toBe('true\ntrue\n');
});

/** The output of each block of a released manual. */
const PRINTS = [
  /^applied\n$/,
  /^the report is mine, under token \d{16}\njob 1, .*\njob 2, .*\njob 3, .*\nworking on gpu#0\n$/,
  /^true\nThe lease of orders\/eu .*force_released/,
];

/** Leases of 0.1.0 had no `toJSON`. That method runs before the replacer, so the reviver now finds nothing to revive. */
const SEND_LEASE = `import { connect } from 'fencepost';
import { memoryFence } from 'fencepost/guard/memory';
const client = connect({ endpoints: ['127.0.0.1:7101'] });
const text = JSON.stringify(await client.acquire('sent'), (_, value) => typeof value === 'bigint' ? { digits: String(value) } : value);
const lease = JSON.parse(text, (_, value) => value?.digits === undefined ? value : BigInt(value.digits));
console.log((await memoryFence({}).open(lease)).status, await client.release(lease.domain, lease.token));
await client.close();`;

/** The tests of these guides assemble one application from several blocks, and run only today's. */
const ASSEMBLED_GUIDES = ['adopt', 'migrations', 'one-job-per-key', 'spring', 'telemetry'];

describe('programs of earlier releases', () => {
  it.for(RELEASES)(
    "the examples in the client's manual of $version run unchanged",
    { tags: [FULL_TAG] },
    async (release, context) => {
      await requireRelease(release, context);
      const [manual = ''] = (
        await releasedFiles(release, release.version === '0.1.0' ? 'README.md' : 'docs/client.md')
      ).values();
      const outputs = await outputsOf(blocksIn(manual, 'js', 'ts'));
      // Later manuals have only the last block. The guides have the other examples.
      const expected = isBefore(release.version, '0.4.0') ? PRINTS : PRINTS.slice(-1);
      expect(outputs).toEqual(expected.map((prints): unknown => expect.stringMatching(prints)));
    },
  );

  it('a lease that was sent with a bigint replacer and reviver works', async () => {
    expect(await outputsOf([SEND_LEASE])).toEqual(['applied true\n']);
  });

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
