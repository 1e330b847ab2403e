/** A step of `.ci/run`: builds the other clients and the releases that the slow tests use. */
import { runTypeScript } from './sim/typescript.js';

await runTypeScript('test/support/prebuild.ts');
