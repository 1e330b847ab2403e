/** `npm run test:all [-- filter …]`: installs, builds and runs every test. Reports a missing server as a skip. */
import { checkNode, install } from '../build/prepare.js';
import { prepareServers, vitest } from './vitest.js';

checkNode();
install();
prepareServers();
process.exit(vitest(process.argv.slice(2)));
