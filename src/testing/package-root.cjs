/* global __dirname */
const { existsSync } = require('node:fs');
const { dirname, join } = require('node:path');

/**
 * Returns the folder of this package. The path from here differs between the ES modules, the CommonJS build and a
 * user's bundle, so the search goes upwards. This file is CommonJS because bundlers warn of `import.meta`.
 * @returns {string}
 */
exports.packageRoot = () => {
  const start = typeof __dirname === 'string' ? __dirname : process.cwd();
  for (let folder = start; ; folder = dirname(folder)) {
    for (const root of [folder, join(folder, 'node_modules/fencepost')])
      if (existsSync(join(root, 'dist/testing/package-root.cjs'))) return root;
    if (folder === dirname(folder))
      throw new Error(`A test cluster runs the fencepost package, which is not installed above ${start}. Install it.`);
  }
};
