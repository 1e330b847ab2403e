/** The promises of the test tiers, checked against the projects of vitest.config.ts. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { execute } from '../process/harness/child.js';

async function filesOf(run: 'gate' | 'full') {
  const list = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
  const env = { ...process.env, FENCEPOST_GATE: run === 'gate' ? '1' : '0' };
  const { stdout } = await execute(process.execPath, list, { env });
  return (JSON.parse(stdout) as { file: string; projectName: string }[])
    .map(({ file, projectName }) => ({ path: relative('.', file), projectName }))
    .sort((left, right) => left.path.localeCompare(right.path));
}

const [listed, gate] = await Promise.all([filesOf('full'), filesOf('gate')]);
const isQuick = ({ projectName }: { projectName: string }) => projectName.startsWith('quick-');

function testFilesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testFilesIn(path);
    return entry.name.endsWith('.test.ts') ? [path] : [];
  });
}

// The full run filters no tags and fails on a skipped test, so it runs every test of these files.
it('the full run has every test file in exactly one project, which belongs to a tier', () => {
  expect(listed.map(({ path }) => path).sort()).toEqual(testFilesIn('test').sort());
  expect(listed.filter(({ projectName }) => !/^(quick|slow)-/.test(projectName))).toEqual([]);
});

it('the gate has the quick tier, both promises, every conformance suite, a container test and the chaos run', () => {
  expect(gate.filter(isQuick)).toEqual(listed.filter(isQuick));
  const required = /^test\/compat\/(?!runbook)|conformance\.test|container\/attack|chaos\/chaos/;
  expect(gate).toEqual(expect.arrayContaining(listed.filter(({ path }) => required.test(path))));
  expect(gate.length).toBeLessThan(listed.length);
});

// CI has every server, so a run there cannot show that a quick test depends on one.
it('no quick test can be skipped or imports from test/servers', () => {
  const quick = listed.filter(isQuick);
  const offenders = quick.filter(({ path }) =>
    /\.(skip|skipIf|runIf)\(|from '[./]+servers\//.test(readFileSync(path, 'utf8')),
  );
  expect(offenders, 'move these files to a slow project').toEqual([]);
});
