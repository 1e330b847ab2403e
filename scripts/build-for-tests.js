/** Makes `dist` and the packages of `test/support/third-party` and `site` final, so that checks and tests can run side by side. */
import { build, installServers, installSiteTools } from './prepare.js';

if (!installServers()) process.exit(1);
build({ typeCheck: true });
installSiteTools();
