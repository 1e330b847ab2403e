import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { startTestServer } from 'fencepost/testing';
import { describe, expect, it } from 'vitest';
import { releasedFiles, requireRelease, withGuardRenamed } from '../compat/history.js';
import { isBefore, RELEASES } from '../compat/releases.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { ROOT } from '../../support/processes/package.js';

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

/** Pages whose current blocks run in other tests: those of the HTTP API, of the ORMs and of etcd. */
const RUN_ELSEWHERE: Readonly<Record<string, string>> = {
  'docs/http-api.md': 'sh',
  'docs/guards/orms.md': 'ts',
  'docs/guards/mysql-orms.md': 'ts',
  'docs/guards/other-issuers.md': 'js',
};

describe('programs of earlier releases', () => {
  it.for(RELEASES)("the examples in the client's manual of $version run unchanged", async (release, context) => {
    await requireRelease(release, context);
    const [manual = ''] = (
      await releasedFiles(release, release.version === '0.1.0' ? 'README.md' : 'docs/client.md')
    ).values();
    const outputs = await outputsOf(blocksIn(manual, 'js', 'ts'));
    // Later manuals have only the last block. The guides have the other examples.
    const expected = isBefore(release.version, '0.4.0') ? PRINTS : PRINTS.slice(-1);
    expect(outputs).toEqual(expected.map((prints): unknown => expect.stringMatching(prints)));
  });

  it('a lease that was sent with a bigint replacer and reviver works', async () => {
    expect(await outputsOf([SEND_LEASE])).toEqual(['applied true\n']);
  });

  // 0.1.0 had none of these pages.
  it.for(RELEASES.slice(1))(
    'the other examples of $version are still among those that run',
    async (release, context) => {
      await requireRelease(release, context);
      const pages = await releasedFiles(release, ...Object.keys(RUN_ELSEWHERE));
      for (const [page, language] of Object.entries(RUN_ELSEWHERE)) {
        // The released Prisma recipes differ only in the value of Prisma's own timeout.
        const released = blocksIn(
          withGuardRenamed(pages.get(page) ?? '').replace('timeout: 6_000', 'timeout: 30_000'),
          language,
        );
        const current = blocksIn(readFileSync(join(ROOT, page), 'utf8'), language);
        expect(released, page).not.toEqual([]);
        const advice = `${page} changed these blocks: make the page's test run their released text too`;
        expect(
          // The test of the ORM recipes runs the released text of the step that uses `open`.
          released.filter((code) => !current.includes(code) && !code.includes('opened.value.run((tx) => tx.update')),
          advice,
        ).toEqual([]);
      }
    },
  );

  it.for(RELEASES.filter(({ version }) => !isBefore(version, '0.4.0')))(
    'the guides and quick starts still have the programs of $version',
    async (release, context) => {
      await requireRelease(release, context);
      const programsIn = (text: string): string[] => blocksIn(text, 'js', 'ts', 'python', 'go', 'java');
      const pages = await releasedFiles(release, 'docs/guides', 'docs/start');
      expect([...pages.values()].flatMap(programsIn)).not.toEqual([]);
      for (const [page, text] of pages) {
        const current = programsIn(readFileSync(join(ROOT, page), 'utf8'));
        // The SQL guide has since locked the row that it reads, which involves no call of ours.
        // The test of the jar compiles the released `catch` of the Java quick start.
        const changed = programsIn(text).filter((code) =>
          [
            code,
            code.replace('select balance from ledger', '$& for update'),
            code.replace('FenceRejectedException | FenceLimitException', 'GuardException'),
          ].every((form) => !current.includes(form)),
        );
        expect(changed, `${page} changed these blocks: make the page's test run their released text too`).toEqual([]);
      }
    },
  );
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
