/**
 * `npm run check:api` compares the package's exports with the reports in `test/package/api/`, one per entry point, so
 * that no change of the public API goes unnoticed. `npm run fix:api` rewrites the reports. Both read the declaration
 * files in `dist`.
 */
import { join } from 'node:path';
import { CompilerState, Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor';
import { build, root } from './prepare.js';

const ENTRIES = {
  fencepost: 'client/index',
  'fencepost-guard-conformance': 'guard/conformance/index',
  'fencepost-guard-grpc': 'guard/grpc/index',
  'fencepost-guard-http': 'guard/http/index',
  'fencepost-guard-leveldb': 'guard/leveldb',
  'fencepost-guard-memory': 'guard/memory',
  'fencepost-guard-outbox': 'guard/postgres/outbox',
  'fencepost-guard-postgres': 'guard/postgres/index',
  'fencepost-guard-sqlite': 'guard/sqlite/index',
  'fencepost-guard-redis': 'guard/redis/index',
  'fencepost-guard-mysql': 'guard/mysql/index',
  'fencepost-guard-s3': 'guard/s3/index',
  'fencepost-guard-dynamodb': 'guard/dynamodb/index',
  'fencepost-testing': 'testing/index',
};

const write = process.argv.includes('--write');
const silent = { logLevel: ExtractorLogLevel.None };

/**
 * @param {string} name the name of the report
 * @param {string} entry the entry point's path in `dist`, without extension
 * @returns {ExtractorConfig}
 */
function configOf(name, entry) {
  return ExtractorConfig.prepare({
    packageJsonFullPath: join(root, 'package.json'),
    configObjectFullPath: undefined,
    configObject: {
      projectFolder: root,
      mainEntryPointFilePath: join(root, `dist/${entry}.d.ts`),
      compiler: { tsconfigFilePath: join(root, 'src/tsconfig.json') },
      apiReport: {
        enabled: true,
        reportFileName: `${name}.api.md`,
        reportFolder: join(root, 'test/package/api'),
        reportTempFolder: join(root, 'dist/.api'),
      },
      docModel: { enabled: false },
      dtsRollup: { enabled: false },
      tsdocMetadata: { enabled: false },
      newlineKind: 'lf',
      messages: {
        compilerMessageReporting: { default: { logLevel: ExtractorLogLevel.Error } },
        extractorMessageReporting: {
          default: { logLevel: ExtractorLogLevel.Error },
          'ae-missing-release-tag': silent,
          'ae-undocumented': { logLevel: ExtractorLogLevel.Error },
          'ae-unresolved-link': silent,
        },
        tsdocMessageReporting: { default: silent },
      },
    },
  });
}

/**
 * Returns the problem with an entry point, or undefined if there is none. The extractor itself prints the errors of
 * individual declarations, such as a missing export or docstring.
 * @param {string} name the name of the report
 * @param {string} entry the entry point's path in `dist`, without extension
 * @returns {string | undefined}
 */
function extract(name, entry) {
  const { errorCount, apiReportChanged } = Extractor.invoke(configOf(name, entry), {
    compilerState,
    localBuild: write,
    messageCallback: (message) => {
      // Suppress informational messages, such as the bundled compiler version or a copied file.
      if (message.logLevel !== ExtractorLogLevel.Error) message.handled = true;
    },
  });
  if (errorCount > 0) return `${errorCount} declarations have errors; see above`;
  return apiReportChanged && !write
    ? `test/package/api/${name}.api.md is out of date: run npm run fix:api and review the diff`
    : undefined;
}

build();
// The entry points share one compiler, because loading the declarations takes most of the time.
const compilerState = CompilerState.create(configOf('fencepost', ENTRIES.fencepost), {
  additionalEntryPoints: Object.values(ENTRIES).map((entry) => join(root, `dist/${entry}.d.ts`)),
});
const problems = Object.entries(ENTRIES).flatMap(([name, entry]) => {
  const problem = extract(name, entry);
  return problem === undefined ? [] : [`${name}: ${problem}`];
});
for (const problem of problems) console.error(problem);
process.exit(problems.length === 0 ? 0 : 1);
