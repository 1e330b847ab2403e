/** `npm run check [-- STEP…]`: runs the static checks, and changes nothing. */
import { CHECKS, runSteps } from './steps.js';

process.exit(runSteps('check', CHECKS));
