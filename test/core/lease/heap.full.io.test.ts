/**
 * Finished requests must not leak memory. The request table and the log have a tenth of their real size,
 * so that both are full before the first measurement.
 */
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'vite';
import { beforeAll, expect, test } from 'vitest';

const here = dirname(fileURLToPath(import.meta.url));
// The bundle must be three directories below the root, because the code locates the proto files by a relative path.
const out = join(here, '../../../node_modules/.cache/fencepost-heap');

beforeAll(async () => {
  await build({
    configFile: false,
    logLevel: 'error',
    build: {
      ssr: join(here, 'heap-child.ts'),
      outDir: out,
      emptyOutDir: false,
      target: 'node26',
      rolldownOptions: { output: { entryFileNames: 'heap-child.mjs' } },
    },
  });
}, 60_000);

test.each(['failed', 'timedOut', 'dropped'])(
  'the heap stays flat between request 10 000 and request 60 000 (%s)',
  async (kind) => {
    const args = ['--expose-gc', join(out, 'heap-child.mjs'), kind, '60000', '10000', '6000', '800000'];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    const { before, after } = JSON.parse(stdout) as { before: number; after: number };
    expect(before).toBeGreaterThan(1_000_000);
    // The bound is 24 bytes per request. Any leaked object would be larger.
    expect(after - before).toBeLessThan(1_200_000);
  },
  120_000,
);
