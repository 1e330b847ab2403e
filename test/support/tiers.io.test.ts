/** The promises of the test tiers, checked against the projects of vitest.config.ts. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { execute } from './processes/child.js';

async function filesOf(run: 'gate' | 'full') {
  const list = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
  const env = { ...process.env, FENCEPOST_GATE: run === 'gate' ? '1' : '0' };
  const { stdout } = await execute(process.execPath, list, { env });
  return (JSON.parse(stdout) as { file: string; projectName: string }[])
    .map(({ file, projectName }) => ({ path: relative('.', file), projectName }))
    .sort((left, right) => left.path.localeCompare(right.path));
}

const [listed, gate] = await Promise.all([filesOf('full'), filesOf('gate')]);
const isQuick = ({ projectName }: { projectName: string }) => ['unit', 'smoke'].includes(projectName);

function testFilesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testFilesIn(path);
    return entry.name.endsWith('.test.ts') ? [path] : [];
  });
}

// The full run filters no tags and fails on a skipped test, so it runs every test of these files.
it('the full run has every test file in exactly one tier, except those of real pods and of leaks', () => {
  const pods = 'test/suites/deploy/pods/chart.kubernetes.test.ts';
  const leaks = 'test/guard/outbox/endurance.soak.test.ts';
  expect([...listed.map(({ path }) => path), pods, leaks].sort()).toEqual(testFilesIn('test').sort());
  expect(readFileSync('.github/workflows/ci.yml', 'utf8')).toContain('npm run test:kubernetes');
});

it('every folder of test mirrors one of src, except for the suites and their support', () => {
  const sources = readdirSync('src');
  expect(readdirSync('test').filter((name) => !sources.includes(name))).toEqual(['suites', 'support']);
});

it('.ci/run has a part for each slow tier, and the workflow has a job for each part', () => {
  const { status, stdout } = spawnSync('bash', ['.ci/run', '--all', 'misspelt'], { encoding: 'utf8' });
  expect(status).toBe(1);
  const parts = /Parts: (.*)/.exec(stdout)?.[1]?.split(' ');
  expect(parts).toEqual(
    expect.arrayContaining(listed.filter((file) => !isQuick(file)).map((file) => file.projectName)),
  );
  expect(readFileSync('.github/workflows/ci.yml', 'utf8')).toContain(`part: [${parts?.join(', ') ?? ''}]`);
});

it('the gate leaves out exactly the files that are named "full"', () => {
  expect(gate).toEqual(listed.filter(({ path }) => !path.includes('.full.')));
});

it.each([
  ['the smoke tier', /\.smoke\./],
  ['both promises', /^test\/suites\/compat\/(api\/|data|fences|upgrade)/],
  ['every conformance suite', /conformance\./],
  ['a paused worker', /workers\/sql\/postgres/],
  ['a container test', /docker\/attack/],
  ['the chaos run', /chaos\/chaos/],
])('the gate has %s', (_, pattern) => {
  const required = listed.filter(({ path }) => pattern.test(path));
  expect(required).not.toEqual([]);
  expect(gate).toEqual(expect.arrayContaining(required));
});

// CI has every server, so a run there cannot show that a quick test depends on one.
it('no quick test can be skipped or imports from test/support/third-party', () => {
  const quick = listed.filter(isQuick);
  const offenders = quick.filter(({ path }) =>
    /\.(skip|skipIf|runIf)\(|from '[./]+support\/third-party\//.test(readFileSync(path, 'utf8')),
  );
  expect(offenders, 'name these files NAME.system.test.ts').toEqual([]);
});
