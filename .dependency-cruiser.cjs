/** The import rules. docs/internals/architecture.md describes the folders. */

/** Files that match `from` may import only project files that match `may`. Both are relative to `src`. */
const only = (name, from, may, comment) => ({
  name,
  comment,
  severity: 'error',
  from: { path: `^src/${from}` },
  // A rule below allows only the types of a development package.
  to: { pathNot: `^src/(${may})`, dependencyTypesNot: ['core', 'npm', 'npm-dev'] },
});

const forbid = (name, from, to, comment) => ({ name, comment, severity: 'error', from, to });

const PURE = '^src/(core/|base/(?!os/))';
const PUBLIC_WIRE = 'wire/(public|codec/|generated/(v1|google))';
const FOR_CLIENTS = `client/|base/|${PUBLIC_WIRE}|wire/grpc-internals/(?!resolver|server-streams|short-cut)`;
const BROWSER = '^src/(server/dashboard/|base/(group|domain|history|list-query|missed-work|shell-word)[.]ts)';
const PORTS = 'api|storage|transport';
const BELOW_SERVER = 'server/connection-pool[.]ts|core/|wire/|base/';

/** What each folder of `src` may import. */
const FOLDERS = [
  only('base', 'base/', 'base/', 'Every other folder may import base.'),
  forbid(
    'core',
    { path: PURE },
    { pathNot: PURE },
    'The core imports no package and no node: module, not even for types. Their declarations would bring timers and Buffer into the whole core.',
  ),
  only('wire', 'wire/', 'wire/|core/|base/', 'Codecs depend only on the types that they encode.'),
  only('server', 'server/', `server/|${BELOW_SERVER}`, 'A node needs neither the client nor the command.'),
  forbid(
    'client',
    { path: '^src/client/' },
    { path: `^src/(?!${FOR_CLIENTS})|node_modules/(level|classic-level)/`, reachable: true },
    'A program that only wants leases loads no server, not even indirectly.',
  ),
  only(
    'guard',
    'guard/',
    'guard/|base/|wire/(codec/|generated/google)',
    'A guard lives in the process that owns the resource. The gRPC guard also encodes error details.',
  ),
  forbid('cli', { pathNot: '^(src/cli|test|scripts)/' }, { path: '^src/cli/' }, 'Only the command runs this code.'),
  forbid('src', { path: '^src/' }, { path: '^(test|scripts)/' }, 'The package has neither tests nor scripts.'),
];

/** The layers within a folder. */
const LAYERS = [
  only(
    'raft-and-lease',
    'core/(raft|lease)/',
    'core/$1/|base/',
    'Consensus and the state machine do not know each other.',
  ),
  only('replica', 'core/replica/', 'core/(?!bootstrap/)|base/', 'A replica starts after the bootstrap.'),
  only('watchdog', 'base/os/watchdog/', 'base/os/watchdog/', 'The watchdog process must start fast.'),
  only('ports', `server/(${PORTS})/`, `server/$1/|${BELOW_SERVER}`, 'The ports of a replica do not know each other.'),
  forbid(
    'ports-know-only-types-of-the-core',
    { path: `^src/server/(${PORTS})/` },
    { path: '^src/core/(raft|lease)/', dependencyTypesNot: ['type-only'] },
    'Only the replica calls Raft and the state machine.',
  ),
  only(
    'services',
    'server/(backup|credentials|history|config|log)/',
    `server/($1|config|log|${PORTS})/|${BELOW_SERVER}`,
    'These services do not know each other. Monitoring observes them, and the node assembles them.',
  ),
  forbid(
    'protocols-go-through-admission',
    { path: '^src/server/api/(grpc|http|pipeline)/' },
    {
      path: '^src/(server/api/[^/]+/|wire/public/request-parse)',
      pathNot: '^src/server/api/($1/|admission/(account|admission|call|clock|meter|scheduler|session)[.]ts)',
    },
    'A protocol knows no other, and reaches the access rules and the replica only through the admission layer.',
  ),
  forbid(
    'admission-knows-no-protocol',
    { path: '^src/server/api/(admission|access)/' },
    { path: '^src/server/api/(?!admission/|access/)|^(node:)?http[2s]?$' },
    'A limit or an access check must not depend on the protocol.',
  ),
  forbid(
    'dashboard-imports-only-served-files',
    { path: BROWSER },
    { pathNot: BROWSER, dependencyTypesNot: ['type-only'] },
    'A browser can load only the files that server/monitoring/dashboard/pages.ts serves. Types may come from anywhere.',
  ),
];

/** Which code may use which package. */
const PACKAGES = [
  forbid(
    'only-the-grpc-port-knows-grpc-js',
    { path: '^src/server/(api/(?!grpc/)|storage/)' },
    { path: 'node_modules/@grpc/|^src/wire/grpc-internals/' },
  ),
  forbid(
    'private-files-of-grpc-js',
    { path: '^src/(?!wire/grpc-internals/)' },
    { path: 'node_modules/@grpc/grpc-js/(?!build/src/index[.])' },
    'Any patch of grpc-js may change them. A lint rule covers the private parts of its main export.',
  ),
  forbid(
    'only-grpc-internals-captures-sockets',
    { path: '^src/(?!wire/grpc-internals/|client/lease/events[.]ts)' },
    { path: '^(node:)?diagnostics_channel$' },
    'A diagnostics channel reveals the sockets of grpc-js. The client only publishes its own events on one.',
  ),
  forbid(
    'no-development-package-in-src',
    { path: '^src/' },
    { dependencyTypes: ['npm-dev', 'npm-no-pkg', 'npm-unknown'], dependencyTypesNot: ['type-only', 'npm-peer'] },
    'Users do not install development packages.',
  ),
  forbid(
    'opentelemetry-is-optional',
    { path: '^src/(?!client/opentelemetry/)' },
    { path: '(^src/client/|node_modules/@)opentelemetry/' },
    'Every other export must work without this peer dependency.',
  ),
  forbid(
    'testcontainers-is-optional',
    { path: '^src/(?!testing/testcontainers/)' },
    { path: '(^src/testing|node_modules)/testcontainers/' },
    'Every other export must work without this peer dependency.',
  ),
  forbid(
    'unit-tests-stay-in-memory',
    { path: '^test/.*/[^./]+\\.test\\.ts$' },
    {
      path: '^(child_process|net|tls|http|https|http2)$|node_modules/(typescript|vite|rolldown)/|^test/support/processes/',
      dependencyTypesNot: ['type-only'],
    },
    'A test that needs a process, a socket or a compiler is named NAME.io.test.ts.',
  ),
];

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    ...FOLDERS,
    ...LAYERS,
    ...PACKAGES,
    forbid('no-cycles', {}, { circular: true }),
    forbid('no-unresolved', {}, { couldNotResolve: true }),
  ],
  options: {
    tsPreCompilationDeps: true,
    skipAnalysisNotInRules: true,
    doNotFollow: { path: 'node_modules' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'types', 'node', 'default'] },
  },
};
