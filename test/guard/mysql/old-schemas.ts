/** The SQL files of earlier versions of the schema, from which the tests of migrations start. */
import type { TestContext } from 'vitest';
import { findCommit, placesOf, releasedFiles } from '../../suites/compat/history.js';

/** For each version, the commit whose files users have installed. */
const COMMITS = {
  1: 'f5471482bbd05d9ff151bac69e74aceaaab07251',
  2: 'c1168f4814b509097ed450d39c125de3ec410ecc',
  3: 'a5f06ed2d3d7bda1e3ac3a9b00e7228a92b30acc',
  4: '0339cc1bd61f29f165ca86b7b4736cfa11f308b4',
  5: 'f1b77961661b31966cafff6af7449177e0d7a281',
  6: '5464c455b9654257c947346ea588a6dd319f0479',
  7: '7d07b5b1bd2153060d0a4caf2793e5a2c5b85213',
} as const;

export type OldVersion = keyof typeof COMMITS;

/** Returns the script that installs a version. Skips the test if this checkout lacks its commit. */
export async function oldSchema(version: OldVersion, context: TestContext): Promise<string> {
  const commit = await findCommit(COMMITS[version]);
  if (commit === undefined) return context.skip(`version ${version} of the schema is missing: git fetch --unshallow`);
  const files = await releasedFiles(
    { commit },
    ...['sql/mysql/fencing.sql', 'sql/mysql/protect.sql'].flatMap(placesOf),
  );
  return [...files.values()].join('');
}
