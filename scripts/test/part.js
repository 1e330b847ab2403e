/** `node scripts/test/part.js PART tagged|whole`: a step of `.ci/run`, which runs one selection of a part of the full run. */
import { selectionsOf } from './full-run.js';
import { vitest } from './vitest.js';

const [part = '', selection] = process.argv.slice(2);
if (selection !== 'tagged' && selection !== 'whole')
  throw new Error('Usage: node scripts/test/part.js PART tagged|whole');
process.exit(vitest(selectionsOf(part)[selection], { FENCEPOST_GATE: '0', FENCEPOST_EXTENDED: '1' }));
