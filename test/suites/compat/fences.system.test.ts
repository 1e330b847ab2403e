/** The current guards on fences that earlier builds stored in servers and in SQLite. LevelDB is in data.io.test.ts. */
import { describe, expect, test } from 'vitest';
import { type Call, CALLS } from '../../guard/calls.js';
import { FULL_TAG, runOf } from '../../support/gate.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { checkStore } from './check-fences.js';
import { buildRelease } from './history.js';
import { readFixtures } from './manifest.js';
import { isBefore, RELEASES } from './releases.js';
import { STORES } from './stores/index.js';
import { leveldb } from './stores/leveldb.js';
import { postgres } from './stores/postgres.js';

const KINDS = [
  ...STORES.filter((kind) => kind !== leveldb).map((kind) => ({ title: kind.name, kind, full: false })),
  ...POSTGRES.slice(1).map((server) => ({ title: server.name, kind: postgres(server), full: true })),
];

const FIXTURES = readFixtures();
/** The SQL schemas of earlier formats lack the routines of `fenced`. */
const FIRST_FORMAT_WITH_FENCED = 8;

/** Both calls read a fence in the same way, so each format needs both only if it brings the routines that they use. */
function callsFor(format: number, hasStoredRoutines: boolean, isBetween: boolean): readonly Call[] {
  if (hasStoredRoutines) return format < FIRST_FORMAT_WITH_FENCED ? ['run'] : CALLS;
  return isBetween ? ['fenced'] : CALLS;
}

for (const fixture of FIXTURES) {
  describe(`fences of format ${fixture.format}`, { timeout: 180_000 }, () => {
    test('every store in the fixture is checked', () => {
      expect(STORES.map((kind) => kind.name)).toEqual(expect.arrayContaining(Object.keys(fixture.stores)));
    });

    // A fixture lacks a guard that is newer, and a schema that an earlier fixture has.
    for (const { title, kind, full } of KINDS.filter((each) => each.kind.name in fixture.stores)) {
      // The gate checks each store's oldest and newest fixture. Only these two run on further server versions.
      const isBetween = FIXTURES.filter(({ stores }) => kind.name in stores)
        .slice(1, -1)
        .includes(fixture);
      if (full && isBetween) continue;
      const isLeftOut = full || isBetween;
      for (const migrate of kind.migrates === true ? [false, true] : [false]) {
        const hasStoredRoutines = !migrate && kind.schemaFolder !== undefined;
        const calls = callsFor(fixture.format, hasStoredRoutines, isBetween);
        const state = migrate ? 'after fence migrate' : 'as stored';
        // The gate uses only the first call that the schema has.
        for (const call of calls)
          test(
            `${title}, ${state}, through ${call}`,
            runOf({ full: isLeftOut || call !== calls[0] }),
            async (context) => {
              if (kind.missing !== undefined) context.skip(kind.missing);
              await checkStore(fixture, kind, call, { migrate });
            },
          );
      }
    }
  });
}

for (const release of RELEASES) {
  const calls: readonly Call[] = isBefore(release.version, '0.4.0') ? ['run'] : CALLS;
  describe(`the guards of release ${release.version}`, { timeout: 600_000, tags: [FULL_TAG] }, () => {
    for (const kind of STORES.filter(({ migrates }) => migrates === true)) {
      test.for(calls)(`work on the current schema of ${kind.name} through %s`, async (call, context) => {
        if (kind.missing !== undefined) context.skip(kind.missing);
        const oldest = FIXTURES[0] ?? expect.fail('no fixture');
        await checkStore(oldest, kind, call, { migrate: true, build: await buildRelease(release, context) });
      });
    }
  });
}
