import * as fc from 'fast-check';
import { IS_EXTENDED } from './gate.js';

// A failure of the gate must come from the change that it tests. Only the full run draws fresh seeds.
if (!IS_EXTENDED) fc.configureGlobal({ seed: 1 });
