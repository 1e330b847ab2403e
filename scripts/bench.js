/** `npm run bench [-- WORKLOAD … FLAG …]`: installs, builds, and runs the benchmark. `--help` lists the choices. */
import { optionsOrExit } from './bench/options.js';
import { build, checkNode, install, installServers } from './prepare.js';

checkNode();
const options = optionsOrExit();
install();
build();
if (options.workloads.some((name) => ['guards', 'jobs'].includes(name))) installServers();
await import('./bench/main.js');
