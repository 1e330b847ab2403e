import { spawnSync } from 'node:child_process';
import { closeSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { ROOT } from '../../support/processes/package.js';

const SCRIPT = `import { createLog } from '${pathToFileURL(join(ROOT, 'dist/server/log/log.js')).href}';
const log = createLog('info', {});
log.info('a'); log.warn('b'); log.error('c');`;

it.each([
  { isJournal: true, prefixes: ['', '<4>', '<3>'] },
  { isJournal: false, prefixes: ['', '', ''] },
])('gives lines a priority only if standard error is the journal: $isJournal', ({ isJournal, prefixes }) => {
  const file = join(temporaryFolder(), 'log');
  const descriptor = openSync(file, 'w');
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  const env = { JOURNAL_STREAM: `${dev}:${isJournal ? ino : ino + 1n}` };
  spawnSync(process.execPath, ['--input-type=module', '-e', SCRIPT], { env, stdio: ['ignore', 'ignore', descriptor] });
  closeSync(descriptor);
  expect(readFileSync(file, 'utf8').match(/^[^{\n]*(?=\{)/gm)).toEqual(prefixes);
});
