/** `node scripts/test/prebuild.js [PART]`: a step of `.ci/run`, which builds the other clients and the releases that the slow tests use. */
import { runTypeScript } from './typescript.js';

await runTypeScript('test/support/prebuild.ts');
