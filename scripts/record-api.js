/** `npm run compat:record-api -- RELEASE BUILT_CHECKOUT`: records a release's public API as a test baseline. */
import { runTypeScript } from './sim/typescript.js';

await runTypeScript('test/suites/compat/api/record.ts');
