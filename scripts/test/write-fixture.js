/**
 * `npm run compat:record-data -- --format N --commit COMMIT`: writes a compatibility fixture.
 * See `test/suites/compat/README.md`.
 */
import { runTypeScript } from './typescript.js';

await runTypeScript('test/suites/compat/writer/main.ts');
