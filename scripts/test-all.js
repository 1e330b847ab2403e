/** `npm run test:all [-- filter …]`: installs, builds and runs every test. Reports a missing server as a skip. */
import { build, checkNode, install, installServers } from './prepare.js';
import { vitest } from './vitest.js';

checkNode();
install();
if (!installServers()) console.error('npm ci failed in test/servers: tests that need its packages will be skipped.');
build();
process.exit(vitest(process.argv.slice(2)));
