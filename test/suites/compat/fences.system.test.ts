/** The current guards on fences that earlier builds stored in servers and in SQLite. LevelDB is in data.io.test.ts. */
import { describe, expect, test } from 'vitest';
import { FULL_TAG, runOf } from '../../support/gate.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { checkStore } from './check-fences.js';
import { readCompressed } from './compressed.js';
import { buildRelease } from './history.js';
import { readFixtures } from './manifest.js';
import { withRunAsFenced } from './released-run.js';
import { LAST_RELEASE } from './releases.js';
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

/** The probe of PostgreSQL includes the outbox, whose dispatcher rejects a schema without this function. */
function servesDispatcher(format: number): boolean {
  const dump = readCompressed(`test/suites/compat/fixtures/format-${format}/fences/postgres/dump.sql.gz`);
  return dump.includes('fencing.outbox_delete');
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
      const options = runOf({ full: full || isBetween });
      const hasStoredRoutines = kind.schemaFolder !== undefined;

      if (hasStoredRoutines && fixture.format < FIRST_FORMAT_WITH_FENCED) {
        test(`${title}, as stored, asks for fence migrate`, options, async (context) => {
          if (kind.missing !== undefined) context.skip(kind.missing);
          await expect(checkStore(fixture, kind, { probes: false })).rejects.toThrow('run fencepost fence migrate');
        });
      } else {
        test(`${title}, as stored`, options, async (context) => {
          if (kind.missing !== undefined) context.skip(kind.missing);
          await checkStore(fixture, kind, {
            probes: kind.name !== 'postgres' || servesDispatcher(fixture.format),
          });
        });
      }
      if (kind.migrates === true) {
        test(`${title}, after fence migrate`, options, async (context) => {
          if (kind.missing !== undefined) context.skip(kind.missing);
          await checkStore(fixture, kind, { migrate: true });
        });
      }
    }
  });
}

describe(`the guards of release ${LAST_RELEASE.version}`, { timeout: 600_000, tags: [FULL_TAG] }, () => {
  for (const kind of STORES.filter(({ migrates }) => migrates === true)) {
    test.for(['fenced', 'open and run'])(
      `work on the current schema of ${kind.name} through %s`,
      async (call, context) => {
        if (kind.missing !== undefined) context.skip(kind.missing);
        const oldest = FIXTURES[0] ?? expect.fail('no fixture');
        const release = await buildRelease(LAST_RELEASE, context);
        await checkStore(oldest, kind, {
          migrate: true,
          build: call === 'fenced' ? release : withRunAsFenced(release),
        });
      },
    );
  }
});
