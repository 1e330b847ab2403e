/** The promises of the test tiers, checked against the projects of vitest.config.ts. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { execute } from './processes/child.js';
import { loadScript } from './scripts.js';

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

it('every test file is in exactly one tier, except those of real pods and of leaks', () => {
  const pods = 'test/suites/deploy/pods/chart.kubernetes.test.ts';
  const leaks = 'test/guard/outbox/endurance.soak.test.ts';
  const advice = 'name a file NAME.test.ts, NAME.TIER.test.ts or NAME.full.TIER.test.ts, with a TIER other than unit';
  expect([...listed.map(({ path }) => path), pods, leaks].sort(), advice).toEqual(testFilesIn('test').sort());
  expect(readFileSync('.github/workflows/ci.yml', 'utf8')).toContain('npm run test:kubernetes');
});

it('every folder of test mirrors one of src, except for the suites and their support', () => {
  const sources = readdirSync('src');
  expect(readdirSync('test').filter((name) => !sources.includes(name))).toEqual(['suites', 'support']);
});

function partsOfCi(): string[] {
  const { status, stdout } = spawnSync('bash', ['.ci/run', 'misspelt'], { encoding: 'utf8' });
  expect(status).toBe(1);
  return /Parts: (.*)/.exec(stdout)?.[1]?.split(' ') ?? [];
}

it('.ci/run has a part for each slow tier, and the workflow has a job for each part', () => {
  const parts = partsOfCi();
  expect(parts).toEqual(
    expect.arrayContaining(listed.filter((file) => !isQuick(file)).map((file) => file.projectName)),
  );
  const jobs = readFileSync('.github/workflows/ci.yml', 'utf8').match(/(?<=\[|, )"\w+"/g) ?? [];
  expect(jobs.map((name) => name.slice(1, -1)).sort()).toEqual(parts.sort());
});

// A skipped test fails either run. So a test is in the gate, or else its file or its tag puts it into the full run.
it('the parts of the full run have each file once: whole if the gate leaves it out, and otherwise by its tags', async () => {
  const { selectionsOf } = await loadScript<{
    selectionsOf: (part: string) => { tagged: string[]; whole: string[] };
  }>('test/full-run.js');
  const parts = partsOfCi();
  const selections = parts.slice(parts.indexOf('changed') + 1).map(selectionsOf);
  const known = listed.map(({ path }) => path);
  const selected = (kind: 'tagged' | 'whole') =>
    selections.flatMap((each) => each[kind].filter((word) => known.includes(word))).sort();
  const inGate = gate.map(({ path }) => path);
  expect(selected('tagged')).toEqual(inGate.sort());
  expect(selected('whole')).toEqual(known.filter((path) => !inGate.includes(path)).sort());
});

it('a gate test that has more cases or fresh seeds in the full run has the tag that repeats it there', () => {
  const untagged = gate.filter(({ path }) => {
    const source = readFileSync(path, 'utf8');
    return /\bfc\.assert\(|\bsized\(/.test(source) && !/EXTENDED_TAG|@module-tag\sextended/.test(source);
  });
  expect(untagged).toEqual([]);
});

it('the gate leaves out exactly the files that are named "full"', () => {
  expect(gate).toEqual(listed.filter(({ path }) => !path.includes('.full.')));
});

it.each([
  ['the smoke tier', /\.smoke\./],
  ['both promises', /^test\/suites\/compat\/(api\/|data|fences|upgrade)/],
  ['the conformance scenarios', /clients\/conformance\/conformance\./],
  ["each client's own tests", /clients\/(go\/client|java\/client|python\/package)\./],
  ["each language's guard", /guard\/fenced\/(typescript|python|go|java)\./],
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
