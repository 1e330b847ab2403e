/** `npm run docs:screenshot`: takes `docs/operations/dashboard.png` again. It needs Chromium and optipng. */
import { build, checkNode, install, installServers } from '../build/prepare.js';
import { runTypeScript } from '../test/typescript.js';

checkNode();
install();
if (!installServers()) process.exit(1);
build();
await runTypeScript('test/server/dashboard/browser/screenshot.ts');
