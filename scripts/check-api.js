/** `npm run check:api` compares the exported types with the baseline of the main branch. `npm run fix:api` extends it. */
import { build } from './prepare.js';
import { runTypeScript } from './sim/typescript.js';

build();
await runTypeScript('test/suites/compat/api/unreleased.ts');
