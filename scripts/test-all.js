/** `npm run test:all [-- filter …]`: installs, builds and runs every test. Reports a missing server as a skip. */
import { checkNode, install } from './prepare.js';
import { prepareServers, vitest } from './vitest.js';

checkNode();
install();
prepareServers();
// The runner takes a filter of tags only on its command line. vitest.config.ts leaves out the whole files.
const gate = process.env['FENCEPOST_GATE'] === '1' ? ['--tags-filter=!full'] : [];
process.exit(vitest([...gate, ...process.argv.slice(2)]));
