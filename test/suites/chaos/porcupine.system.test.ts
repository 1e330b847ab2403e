/** Tests the Go program that checks the history of a chaos run. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { goMissing, goTest, run } from '../clients/go/toolchain.js';

const FOLDER = join(import.meta.dirname, 'porcupine');

it('the Porcupine model passes its tests, go vet and gofmt', { timeout: 300_000 }, async (context) => {
  if (goMissing !== undefined) context.skip(goMissing);
  expect(await goTest(FOLDER, {}, '-vet=all')).toContain('TestModel');
  expect(await run(['gofmt', '-l', '.'], FOLDER)).toBe('');
});
