/**
 * `npm run mutants [-- --quick --only NAME --max-seeds N --checkers relation]`: runs the mutation tests, which check
 * that the simulator detects deliberately injected bugs.
 */
import { runTypeScript } from './typescript.js';

await runTypeScript('test/suites/sim/mutants/main.ts');
