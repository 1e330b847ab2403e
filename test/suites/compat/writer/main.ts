/** Writes the fixture of one format with the build of one commit. `scripts/test/write-fixture.js` runs it. */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../../support/processes/package.js';
import { buildCommit, findCommit } from '../history.js';
import { FIXTURES, type Manifest, type StoreManifest } from '../manifest.js';
import { STORES } from '../stores/index.js';
import { writeCompressed } from '../compressed.js';
import { writeDirectories } from './directories.js';
import { FENCES, formatWithSameSchema, writeFences } from './fences.js';

const USAGE = 'usage: npm run compat:record-data -- --format NUMBER --commit COMMIT';

/** The script prints the message of an error with this name and exits with code 2. */
class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Returns the exit code. */
export async function main(args: readonly string[], say: (line: string) => void): Promise<number> {
  const { format, name } = readArguments(args);
  const target = join(FIXTURES, `format-${format}`);
  if (existsSync(target)) throw new UsageError(`${relative(ROOT, target)} exists, and a fixture is never rewritten`);
  const commit = await findCommit(name);
  if (commit === undefined) throw new UsageError(`this checkout has no commit ${name}`);
  const missing = STORES.flatMap((kind) => kind.missing ?? []);
  if (missing.length > 0) throw new UsageError(`a fixture needs every store:\n${missing.join('\n')}`);

  say(`Building ${commit}`);
  const build = await buildCommit(commit);
  // The fixture appears by one rename, so a failed run leaves nothing that a test or a second run would mistake for it.
  await mkdir(join(ROOT, '.cache'), { recursive: true });
  const scratch = await mkdtemp(join(ROOT, '.cache/fixture-'));
  try {
    const folder = join(scratch, 'fixture');
    say('Writing the data directories');
    const cluster = await writeDirectories(build, join(folder, 'nodes'));
    const stores: Record<string, StoreManifest> = {};
    for (const kind of STORES) {
      const earlier = await formatWithSameSchema(kind, commit);
      if (earlier !== undefined) {
        say(`Leaving out ${kind.name}, because format ${earlier} has the same schema`);
        continue;
      }
      say(`Writing the fences in ${kind.name}`);
      stores[kind.name] = await writeFences(kind, build, join(folder, 'fences', kind.name));
    }
    const manifest: Manifest = { format, commit, cluster, fences: FENCES, stores };
    writeCompressed(join(folder, 'manifest.json.gz'), `${JSON.stringify(manifest, undefined, 2)}\n`);
    await mkdir(FIXTURES, { recursive: true });
    await rename(folder, target);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
  say(`Wrote ${relative(ROOT, target)}`);
  return 0;
}

function readArguments(args: readonly string[]): { format: number; name: string } {
  const options = { format: { type: 'string' }, commit: { type: 'string' } } as const;
  let values;
  try {
    ({ values } = parseArgs({ args: [...args], options }));
  } catch (error) {
    throw new UsageError(`${(error as Error).message}\n${USAGE}`);
  }
  if (values.commit === undefined || !/^[1-9]\d*$/.test(values.format ?? '')) throw new UsageError(USAGE);
  return { format: Number(values.format), name: values.commit };
}
