import { chmodSync, chownSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/cleanup.js';
import { execute } from '../support/processes/child.js';
import { ROOT } from '../support/processes/package.js';

async function filesAfterCommand(home: string): Promise<string[]> {
  await execute(process.execPath, [join(ROOT, 'dist/cli/main.js'), 'version'], { env: { HOME: home } });
  return readdirSync(home, { recursive: true, encoding: 'utf8' });
}

function homeWithCache(): { home: string; cache: string } {
  const home = temporaryFolder();
  const cache = join(home, '.cache');
  mkdirSync(cache, { mode: 0o700 });
  return { home, cache };
}

it("the command keeps its compiled code in the user's cache folder", async () => {
  const files = await filesAfterCommand(homeWithCache().home);
  expect(files).toContainEqual(expect.stringMatching(/^\.cache\/fencepost\/compiled\/version\/[^/]+\/\w+$/));
});

it('the command writes nothing into a home without a cache folder, which may be a data directory', async () => {
  expect(await filesAfterCommand(temporaryFolder())).toEqual([]);
});

it('the command does not use a cache folder that others may write', async () => {
  const { home, cache } = homeWithCache();
  chmodSync(cache, 0o777);
  expect(await filesAfterCommand(home)).toEqual(['.cache']);
});

it.skipIf(process.geteuid?.() !== 0)("root does not use another user's cache folder", async () => {
  const { home, cache } = homeWithCache();
  chownSync(cache, 65_534, 65_534);
  expect(await filesAfterCommand(home)).toEqual(['.cache']);
});
