import type { Mutant } from './mutant.js';

/** Mutants of both ends of the pipeline. */
export const PIPELINE_MUTANTS: readonly Mutant[] = [
  {
    name: 'stream-ignores-domain-order',
    area: 'lease',
    file: 'src/server/api/pipeline/operation.ts',
    text: 'this.names = unordered ? [] : namesOf(call);',
    replacement: 'this.names = unordered || id >= 0 ? [] : namesOf(call);',
    rule: 'The operations of one stream on one domain take effect in order.',
    source: 'docs/internals/architecture.md',
    code: 'OVERTAKE',
  },
  {
    name: 'acquire-overtakes-release',
    area: 'client',
    file: 'src/client/lease/release-order.ts',
    text: 'return earlier === undefined ?',
    replacement: 'return earlier === undefined || timeoutMs > 0 ?',
    rule: 'An acquire waits for the earlier releases of its name, which travel on another stream.',
    source: 'src/client/lease/release-order.ts',
    code: 'OVERTAKE',
  },
  {
    name: 'written-operation-reported-unsent',
    area: 'client',
    file: 'src/client/rpc/pipeline-stream.ts',
    text: '      operation.sent = true;\n',
    replacement: '',
    rule: 'An operation that was written to a stream has an unknown outcome if no response arrives.',
    source: 'docs/client.md',
  },
  {
    name: 'broken-stream-keeps-its-turns',
    area: 'lease',
    file: 'src/server/api/pipeline/stream.ts',
    text: "      if (operation.phase === 'running') this.#ports.scheduler.freed();\n",
    replacement: '',
    rule: "The operations of a broken stream no longer count towards the node's limit on operations in flight.",
    source: 'src/server/api/admission/scheduler.ts',
  },
];
