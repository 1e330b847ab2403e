import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const START = join(import.meta.dirname, '../../../scripts/start.js');

it('npm start -- --help prints help and exits, without starting a cluster', async ({ signal }) => {
  const { stdout } = await promisify(execFile)(process.execPath, [START, '--help'], { signal });
  expect(stdout).toMatch(/^Usage: npm start/);
});
