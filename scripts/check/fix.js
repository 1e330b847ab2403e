/**
 * `npm run fix [-- STEP…]`: rewrites whatever `npm run check` finds outdated and a program can correct. It never records
 * the removal of something that a release offers.
 */
import { FIXES, runSteps } from './steps.js';

process.exit(runSteps('fix', FIXES));
