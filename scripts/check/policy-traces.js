/** `npm run fix -- policy`: rewrites the traces of the clients' connection policy. */
import { runTypeScript } from '../test/typescript.js';

await runTypeScript('test/client/rpc/policy/record.ts');
