/** `npm run demo`: installs, builds and runs `demo/play.js` on real processes. Takes about half a minute. */
import { build, checkNode, install } from '../build/prepare.js';

checkNode();
if (process.platform === 'win32') {
  console.error('The demo needs SIGSTOP and SIGCONT, which Windows does not have. Run it on Linux or macOS.');
  process.exit(1);
}
install();
build();
await import('./play.js');
