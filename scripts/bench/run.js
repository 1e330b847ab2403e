/** `npm run bench [-- WORKLOAD … FLAG …]`: installs, builds, and runs the benchmark. `--help` lists the choices. */
import { optionsOrExit } from './options.js';
import { build, checkNode, install, installServers } from '../build/prepare.js';

checkNode();
const options = optionsOrExit();
install();
build();
if (options.workloads.some((name) => ['guards', 'jobs'].includes(name))) installServers();
await import('./main.js');
