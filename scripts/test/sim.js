/** `npm run sim [-- --seeds N --from S --seed S --without 3,5 …]`: runs the cluster simulator on all cores. */
import { runTypeScript } from './typescript.js';

await runTypeScript('test/suites/sim/runner/sim.ts');
