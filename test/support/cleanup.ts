/** Resources that end with their test or suite, even if it fails or times out. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

/** Disposes of `resource` after the current test. */
export function endWithTest<T extends AsyncDisposable>(resource: T): T {
  onTestFinished(async () => {
    await resource[Symbol.asyncDispose]();
  });
  return resource;
}

/** Creates a folder that is deleted after the current test. Pass `afterAll` for one that a whole file shares. */
export function temporaryFolder(after: (remove: () => void) => void = onTestFinished): string {
  const folder = mkdtempSync(join(tmpdir(), 'fencepost-'));
  after(() => {
    rmSync(folder, { recursive: true, force: true });
  });
  return folder;
}
