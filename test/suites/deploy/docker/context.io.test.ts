/** `npm run image` copies its own build context, so only a `docker build` by hand depends on `.dockerignore`. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { loadScript } from '../../../support/scripts.js';

it('.dockerignore admits every file of the image', async () => {
  const { OWN } = await loadScript<{ OWN: string[] }>('release/program.js');
  const lines = readFileSync('.dockerignore', 'utf8').split('\n');
  expect(OWN.filter((path) => !lines.includes(`!${path}`))).toEqual([]);
});
