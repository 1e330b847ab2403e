/** `node scripts/check/records.js [--write] [NAME…]`: the step `records` of `npm run check`, or with `--write` of `npm run fix`. */
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, checkNode, install, root } from '../build/prepare.js';

/** An import that is neither a relative path nor an absolute one, with or without a drive letter. */
const PACKAGE = /^[^./][^:]/;

/**
 * A module that finds files from its own location must still find them from the bundle.
 * @type {import('rolldown').Plugin}
 */
const ORIGINAL_LOCATIONS = {
  name: 'original-locations',
  transform: {
    filter: { code: 'import.meta.' },
    handler: (code, id) =>
      code
        .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href))
        .replaceAll('import.meta.dirname', JSON.stringify(dirname(id))),
  },
};

checkNode();
install();
// The check of the docstrings reads `dist`.
build();
process.chdir(root);

// The records load most of `src`. A bundle costs far less than Vite's runner, which also cannot import on demand.
const rolldown = await import('rolldown');
const file = join(root, `.cache/records-${process.pid}.mjs`);
await rolldown.build({
  input: join(root, 'test/suites/records/main.ts'),
  external: PACKAGE,
  platform: 'node',
  logLevel: 'silent',
  plugins: [ORIGINAL_LOCATIONS],
  transform: { target: 'node26' },
  output: { file, codeSplitting: false },
});
/** @type {{ main: (args: readonly string[], say: (line: string) => void) => Promise<number> }} */
const { main } = await import(pathToFileURL(file).href).finally(() => {
  rmSync(file);
});
process.exitCode = await main(process.argv.slice(2), console.log);
