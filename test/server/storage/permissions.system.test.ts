import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';

const POD_USER = 65_532;
const MODULE = new URL('../../../dist/base/os/files.js', import.meta.url).href;

it("makes the user's entries private in a volume that belongs to root, as with fsGroup", (context) => {
  if (process.getuid?.() !== 0) context.skip('acting as another user needs root');
  const volume = temporaryFolder();
  const modeOf = (name: string): number => statSync(join(volume, name)).mode & 0o777;
  const names = ['.', 'lost+found', 'database', 'IDENTITY'];
  for (const name of ['lost+found', 'database']) mkdirSync(join(volume, name));
  for (const name of ['IDENTITY', 'database/linked']) writeFileSync(join(volume, name), '');
  symlinkSync('database/linked', join(volume, 'link'));
  for (const name of [...names, 'link']) {
    chownSync(join(volume, name), ['.', 'lost+found'].includes(name) ? 0 : POD_USER, POD_USER);
    chmodSync(join(volume, name), 0o775);
  }

  const program = `
    const { nodeFiles } = await import('${MODULE}');
    process.setgid(${POD_USER});
    process.setuid(${POD_USER});
    await nodeFiles.makePrivate('.');`;
  execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd: volume });

  expect([...names, 'link'].map(modeOf)).toEqual([0o775, 0o775, 0o700, 0o700, 0o775]);
});
