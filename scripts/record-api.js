/** `npm run compat:record-api -- RELEASE BUILT_CHECKOUT`: freezes the public API of a release for the compatibility tests. */
import { runTypeScript } from './sim/typescript.js';

await runTypeScript('test/compat/api/record.ts');
