/** `npm run bench [-- WORKLOAD … FLAG …]`: installs, builds, and runs the benchmark. `--help` lists the choices. */
import { needsTestPackages, optionsOrExit } from './bench/options.js';
import { build, checkNode, install, installServers } from './prepare.js';

checkNode();
const options = optionsOrExit();
install();
build();
// After a failed installation, the benchmark names and skips the systems whose client library is missing.
if (needsTestPackages(options)) installServers();
await import('./bench/main.js');
