/** The entry point of the simulator's worker processes, which `runner/pool.ts` starts. */
import { runSeed } from './run.js';
import { serve } from './runner/worker.js';

serve(runSeed);
