/** The import rules. Files that match `from` may import only project files that match `may`. */
const only = (name, from, may, comment) => ({
  name,
  comment,
  severity: 'error',
  from: { path: from },
  // A rule below allows only the types of a development package.
  to: { pathNot: may, dependencyTypesNot: ['core', 'npm', 'npm-dev'] },
});

const PURE = '^src/(base|raft|lease|replica|bootstrap)/';
const SERVICES = 'backup|credentials|history|monitoring';
const BELOW_SERVICES = 'config|log|server|storage|transport|wire|bootstrap|replica|raft|lease|base';
const GRPC_FOR_CLIENTS = 'grpc-internals/(?!resolver|server-streams)';
const BROWSER = '^src/(dashboard/|base/(group|domain|list-query|missed-work)[.]ts)';

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    {
      name: 'pure-imports-only-pure',
      comment:
        'The core imports no package and no node: module, not even for types. Their declarations would bring timers and Buffer into the whole core.',
      severity: 'error',
      from: { path: PURE },
      to: { pathNot: PURE },
    },
    only('base-is-the-leaf', '^src/base/', '^src/base/', 'Every other module may import base.'),
    only('raft-knows-base', '^src/raft/', '^src/(raft|base)/', 'The consensus core knows no domain and no lease.'),
    only('lease-knows-base', '^src/lease/', '^src/(lease|base)/', 'The state machine does not depend on Raft.'),
    only('replica', '^src/replica/', '^src/(replica|raft|lease|base)/', 'A replica starts after the bootstrap.'),
    only(
      'public-wire-knows-base',
      '^src/wire/public',
      '^src/(wire/public|wire/codec/|wire/generated/(v1|google)|base/)',
      'The client must not load a server.',
    ),
    only(
      'wire',
      '^src/wire/',
      '^src/(wire|replica|raft|lease|base)/',
      'Codecs depend only on the types that they encode.',
    ),
    only(
      'outside',
      '^src/(server|storage|transport)/',
      '^src/($1|grpc-internals|wire|replica|raft|lease|base)/',
      'Server, storage and transport do not import each other.',
    ),
    {
      name: 'ports-go-through-admission',
      comment:
        'A port knows no other port, and reaches the access rules and the replica only through the admission layer.',
      severity: 'error',
      from: { path: '^src/server/(grpc|http|pipeline)/' },
      to: {
        path: '^src/(server/[^/]+/|wire/public/request-parse)',
        pathNot: '^src/server/($1/|admission/(account|admission|call|clock|meter|scheduler|session)[.]ts)',
      },
    },
    {
      name: 'admission-knows-no-port',
      comment: 'A limit or an access check must not depend on the protocol.',
      severity: 'error',
      from: { path: '^src/server/(admission|access)/' },
      to: { path: '^src/server/(?!admission/|access/)|^(node:)?http[2s]?$' },
    },
    {
      name: 'only-the-grpc-port-knows-grpc-js',
      severity: 'error',
      from: { path: '^src/server/(?!grpc/)|^src/storage/' },
      to: { path: 'node_modules/@grpc/|^src/grpc-internals/' },
    },
    only('grpc-internals', '^src/grpc-internals/', '^src/(grpc-internals|base)/', 'Both clients and nodes load it.'),
    {
      name: 'private-files-of-grpc-js',
      comment: 'Any patch of grpc-js may change them. A lint rule covers the private parts of its main export.',
      severity: 'error',
      from: { path: '^src/(?!grpc-internals/)' },
      to: { path: 'node_modules/@grpc/grpc-js/(?!build/src/index[.])' },
    },
    {
      name: 'only-grpc-internals-captures-sockets',
      comment: 'A diagnostics channel reveals the sockets of grpc-js. The client only publishes its own events on one.',
      severity: 'error',
      from: { path: '^src/(?!grpc-internals/|client/lease/events[.]ts)' },
      to: { path: '^(node:)?diagnostics_channel$' },
    },
    only(
      'log',
      '^src/log/',
      '^src/(log|replica|raft|base)/',
      'Every service of a node may write to the log, and add metrics.',
    ),
    only('config', '^src/config/', '^src/(config|log|replica|lease|base)/', 'Reading the settings starts nothing.'),
    only(
      'services',
      '^src/(backup|credentials|history)/',
      `^src/($1|${BELOW_SERVICES})/`,
      'These services do not import each other. Each declares its own metrics.',
    ),
    only(
      'monitoring',
      '^src/monitoring/',
      `^src/(monitoring|credentials|history|${BELOW_SERVICES})/`,
      'Monitoring observes the other services.',
    ),
    only('node', '^src/node/', `^src/(node|${SERVICES}|${BELOW_SERVICES})/`, 'A node assembles the other modules.'),
    only(
      'client',
      '^src/client/',
      `^src/(client|${GRPC_FOR_CLIENTS}|wire/public|wire/generated/v1|base/)`,
      'A program that only wants leases loads no server.',
    ),
    {
      name: 'client-reaches-no-server',
      comment: 'The client must not reach server, storage or Raft code, even indirectly.',
      severity: 'error',
      from: { path: '^src/client/' },
      to: {
        path: `^src/(?!client/|${GRPC_FOR_CLIENTS}|wire/public|wire/codec/|wire/generated/(v1|google)|base/)|node_modules/(level|classic-level)/`,
        reachable: true,
      },
    },
    {
      name: 'dashboard-imports-only-served-files',
      comment:
        'A browser can load only the files that monitoring/dashboard/pages.ts serves. Types may come from anywhere.',
      severity: 'error',
      from: { path: BROWSER },
      to: { pathNot: BROWSER, dependencyTypesNot: ['type-only'] },
    },
    only(
      'fence-file',
      '^src/guard/fence-file/',
      '^src/(guard/|base/|storage/files[.]ts)',
      'A fence file is replaced in the same way as the files of a node.',
    ),
    only(
      'files-is-a-leaf',
      '^src/storage/(files|read-from-disk)[.]ts',
      '^src/(base/|storage/read-from-disk[.]ts)',
      'A guard imports it, and must not load the store.',
    ),
    only(
      'guard',
      '^src/guard/(?!grpc/|fence-file/)',
      '^src/(guard|base)/',
      'A guard lives in the process that owns the resource.',
    ),
    only(
      'grpc-guard',
      '^src/guard/grpc/',
      '^src/(guard/|base/|wire/codec/|wire/generated/google)',
      'The gRPC guard also encodes error details.',
    ),
    {
      name: 'guards-reach-no-admin',
      comment: 'Only `fencepost fence` uses the admin code, which loads drivers and reads files.',
      severity: 'error',
      from: { path: '^src/guard/', pathNot: '/admin[/.]' },
      to: { path: '^src/guard.*/admin[/.]', reachable: true },
    },
    only(
      'testing',
      '^src/testing/(?!memory-)',
      '^src/(testing|node|config|log|client|watchdog|base)/',
      'The test server is an embedded node and a client.',
    ),
    only(
      'memory-ports',
      '^src/testing/memory-',
      '^src/(testing/memory-|replica|raft|lease|base|wire/record)',
      'The in-memory store depends only on the core and the record codecs.',
    ),
    only('watchdog', '^src/watchdog/', '^src/watchdog/', 'The watchdog process must start fast.'),
    only('opentelemetry', '^src/opentelemetry/', '^src/client/(lease/types|views)', 'The adapter is only a listener.'),
    only('testcontainers', '^src/testcontainers/', '^src/(testcontainers|base)/', 'The nodes run in the image.'),
    only(
      'cli',
      '^src/cli/(?!drill/relay/)',
      `^src/(cli|node|${SERVICES}|config|log|client|guard|testing|watchdog|base)/`,
      'The command line uses the node, the client, the guards and the test cluster.',
    ),
    only(
      'drill-relay',
      '^src/cli/drill/relay/',
      '^src/(cli/drill/relay/|wire/|server/http/upgrade)',
      'The relays of a drill speak the public protocols.',
    ),
    {
      name: 'outside-knows-types-of-the-core',
      comment: 'Server, storage and transport use the types of raft and lease and never call them.',
      severity: 'error',
      from: { path: '^src/(server|storage|transport)/' },
      to: { path: '^src/(raft|lease)/', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'nothing-imports-the-command-line',
      severity: 'error',
      from: { pathNot: '^(src/cli|test)/' },
      to: { path: '^src/cli/' },
    },
    {
      name: 'no-test-in-src',
      severity: 'error',
      from: { path: '^src/' },
      to: { path: '^(test|scripts)/' },
    },
    {
      name: 'no-development-package-in-src',
      comment: 'Users do not install development packages.',
      severity: 'error',
      from: { path: '^src/' },
      to: { dependencyTypes: ['npm-dev', 'npm-no-pkg', 'npm-unknown'], dependencyTypesNot: ['type-only', 'npm-peer'] },
    },
    {
      name: 'opentelemetry-is-optional',
      comment: 'Every other export must work without this peer dependency.',
      severity: 'error',
      from: { path: '^src/(?!opentelemetry/)' },
      to: { path: '(^src/|node_modules/@)opentelemetry/' },
    },
    {
      name: 'testcontainers-is-optional',
      comment: 'Every other export must work without this peer dependency.',
      severity: 'error',
      from: { path: '^src/(?!testcontainers/)' },
      to: { path: '(^src|node_modules)/testcontainers/' },
    },
    {
      name: 'unit-tests-stay-in-memory',
      comment: 'A test that needs a process, a socket or a compiler is named NAME.io.test.ts.',
      severity: 'error',
      from: { path: '^test/.*/[^./]+\\.test\\.ts$' },
      to: {
        path: '^(child_process|net|tls|http|https|http2)$|node_modules/(typescript|vite|rolldown)/|^test/support/processes/',
        dependencyTypesNot: ['type-only'],
      },
    },
    { name: 'no-cycles', severity: 'error', from: {}, to: { circular: true } },
    { name: 'no-unresolved', severity: 'error', from: {}, to: { couldNotResolve: true } },
  ],
  options: {
    tsPreCompilationDeps: true,
    skipAnalysisNotInRules: true,
    doNotFollow: { path: 'node_modules' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'types', 'node', 'default'] },
  },
};
