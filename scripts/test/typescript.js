/** Runs a TypeScript module from `test/`, which Node cannot load by itself. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { checkNode, install, root } from '../build/prepare.js';

/** Vite's runner evaluates only ES modules, so this plugin lets Node load a `.cjs` file. */
const COMMON_JS = {
  name: 'common-js',
  /** @param {string} id */
  load(id) {
    if (!id.endsWith('.cjs')) return undefined;
    const path = JSON.stringify(id);
    const names = Object.keys(createRequire(id)(id)).join();
    return `import { createRequire } from 'node:module'; const loaded = createRequire(${path})(${path});
      export default loaded; export const { ${names} } = loaded;`;
  },
};

/**
 * Calls the module's `main(args, say)` and uses its result as the exit code of this process. The exit code is 2 if
 * the arguments are invalid.
 * @param {string} path relative to the root
 */
export async function runTypeScript(path) {
  checkNode();
  // Install only in a fresh clone. A copy of the repository may share its node_modules with running processes.
  if (!existsSync(join(root, 'node_modules/vite'))) install();
  process.chdir(root);
  const { runnerImport } = await import('vite');
  const config = { oxc: { target: 'node26' }, plugins: [COMMON_JS] };
  /** @type {{ module: { main: (args: readonly string[], say: (line: string) => void) => Promise<number> } }} */
  const { module } = await runnerImport(join(root, path), config);
  try {
    process.exitCode = await module.main(process.argv.slice(2), (line) => {
      console.log(line);
    });
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'UsageError') throw error;
    console.error(error.message);
    process.exitCode = 2;
  }
}
