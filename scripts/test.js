/** `npm test [-- filter …]`: installs, builds and runs the quick tests, which need only Node and npm. */
import { build, checkNode, install } from './prepare.js';
import { vitest } from './vitest.js';

checkNode();
install();
build();
const filters = process.argv.slice(2);
const status = vitest(['--project=quick-*', ...filters]);
if (status !== 0 && filters.length > 0) {
  console.error(`If no test file was found, it may be a slow one: npm run test:all -- ${filters.join(' ')}`);
}
process.exit(status);
