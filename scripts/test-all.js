/** `npm run test:all [-- filter …]`: installs, builds and runs every test. Reports a missing server as a skip. */
import { build, checkNode, install, installServers } from './prepare.js';
import { vitest } from './vitest.js';

checkNode();
install();
if (!installServers()) console.error('npm ci failed in test/servers: tests that need its packages will be skipped.');
build();
// The runner takes a filter of tags only on its command line. vitest.config.ts leaves out the whole files.
const gate = process.env['FENCEPOST_GATE'] === '1' ? ['--tags-filter=!full'] : [];
process.exit(vitest([...gate, ...process.argv.slice(2)]));
