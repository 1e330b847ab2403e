import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { loadOrCreateNodes } from '../../../src/cli/dev/configs.js';
import { temporaryFolder } from '../../support/cleanup.js';

it('opens a data directory whose settings 0.8.0 has written', async () => {
  const directory = temporaryFolder();
  const nodes = await loadOrCreateNodes(directory, 1);
  const file = join(directory, 'config/n1.json');
  writeFileSync(file, readFileSync(file, 'utf8').replace('"cluster"', '"form": true,\n  "cluster"'));
  expect(await loadOrCreateNodes(directory, 1)).toEqual(nodes);
});
