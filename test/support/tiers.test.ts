/** The promises of the test tiers, checked against the projects of vitest.config.ts. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const list = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json'];
const { stdout } = await promisify(execFile)(process.execPath, list);
const listed = (JSON.parse(stdout) as { file: string; projectName: string }[]).map(({ file, projectName }) => ({
  path: relative('.', file),
  projectName,
}));

function testFilesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testFilesIn(path);
    return entry.name.endsWith('.test.ts') ? [path] : [];
  });
}

it('every test file is in exactly one project, which belongs to a tier', () => {
  expect(listed.map(({ path }) => path).sort()).toEqual(testFilesIn('test').sort());
  expect(listed.filter(({ projectName }) => !/^(quick|slow)-/.test(projectName))).toEqual([]);
});

// CI has every server, so a run there cannot show that a quick test depends on one.
it('no quick test can be skipped or imports from test/servers', () => {
  const quick = listed.filter(({ projectName }) => projectName.startsWith('quick-'));
  const offenders = quick.filter(({ path }) =>
    /\.(skip|skipIf|runIf)\(|from '[./]+servers\//.test(readFileSync(path, 'utf8')),
  );
  expect(offenders, 'move these files to a slow project').toEqual([]);
});
