/** Makes `dist` and the packages of `test/support/third-party` and `site` final, so that checks and tests can run side by side. */
import { build, checkNode, install, installServers, installSiteTools } from './prepare.js';

checkNode();
install();
if (!installServers()) process.exit(1);
build({ typeCheck: true });
installSiteTools();
