import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { commandName } from '../../../src/cli/dev/command-name.js';

it('the local cluster suggests npx only in the clone and in a project that has the package', () => {
  const project = mkdtempSync(join(tmpdir(), 'fencepost-npx-'));
  onTestFinished(() => {
    rmSync(project, { recursive: true });
  });
  mkdirSync(join(project, 'node_modules/.bin'), { recursive: true });
  expect(commandName(project)).toBe('fencepost');
  writeFileSync(join(project, 'node_modules/.bin/fencepost'), '');
  for (const folder of [process.cwd(), project, join(project, 'src')])
    expect(commandName(folder)).toBe('npx fencepost');
});
