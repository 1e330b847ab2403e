/** `npm run bench [-- WORKLOAD … FLAG …]`: installs, builds, and runs the benchmark. `--help` lists the choices. */
import { optionsOrExit } from './bench/options.js';
import { build, checkNode, install, installServers } from './prepare.js';

checkNode();
const options = optionsOrExit();
install();
build();
if (options.workloads.includes('guards')) installServers();
await import('./bench/main.js');
