/** `npm run chaos -- --minutes N [--seed S] [--nodes 3|5]`: installs, builds, runs `test/suites/chaos` on real processes. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { build, checkNode, install, root } from '../build/prepare.js';

checkNode();
if (process.platform === 'win32') {
  console.error('The chaos suite needs SIGSTOP and SIGCONT, which Windows does not have. Run it on Linux or macOS.');
  process.exit(1);
}
install();
build();
const { build: bundle } = await import('vite');
// The bundle must be three directories below the root, because the code locates the proto files by a relative path.
const out = join(root, `node_modules/.cache/fencepost-chaos-${process.pid}`);
const chaos = join(root, 'test/suites/chaos');
await bundle({
  root,
  configFile: false,
  logLevel: 'error',
  build: {
    ssr: true,
    outDir: out,
    target: 'node26',
    rolldownOptions: {
      input: ['main', 'worker', 'resource'].map((name) => join(chaos, `${name}.ts`)),
      output: { entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' },
    },
  },
});
process.on('exit', () => {
  rmSync(out, { recursive: true, force: true });
});
await import(join(out, 'main.mjs'));
