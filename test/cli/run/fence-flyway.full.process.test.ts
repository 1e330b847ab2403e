/** Runs Flyway with the guide's command. Flyway holds an advisory lock on a second connection, which never writes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { resolveJars } from '../../suites/clients/java/libraries.js';
import { javaMissing, QUICK_JAVA } from '../../suites/clients/java/toolchain.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { FenceStage } from './fence-stage.js';

const [, GUIDED = ''] = /'(flyway .*)'/.exec(readFileSync('docs/guides/run.md', 'utf8')) ?? [];

describe.each(POSTGRES.slice(0, 1))('$name', (kind) => {
  describe.skipIf(javaMissing !== undefined || kind.bin === undefined)('Flyway under --fence', () => {
    const stage = new FenceStage(kind);
    let classPath: string;
    beforeAll(async () => {
      const jars = await resolveJars(['org.flywaydb:flyway-database-postgresql', 'org.postgresql:postgresql']);
      classPath = jars.join(':');
    });
    beforeEach(async () => {
      // JDBC reads a plus in its URL as a space.
      stage.domain = `${stage.domain}+a` as typeof stage.domain;
      await stage.db.pool.query(`drop table if exists flyway_schema_history; grant create on schema public to app;
        select fencing.protect('stock', '${stage.domain}', null, 'enforce')`);
    });

    function flyway(line: string, variables = {}) {
      const command = line
        .replace('flyway', `java ${join(import.meta.dirname, 'Flyway.java')}`)
        .replace('db/shop', `127.0.0.1:${stage.db.server.connection.port}/postgres`);
      return stage.run(['bash', '-c', command], { variables: { ...QUICK_JAVA, CLASSPATH: classPath, ...variables } });
    }

    it('takes over from a run that is paused with the lock', async () => {
      const paused = flyway(GUIDED, { PAUSE: '1' });
      await paused.untilOutput(/paused/);
      expect(await stage.db.one("select count(*)::int from pg_locks where locktype = 'advisory'")).toBe(1);
      await stage.depose(paused);

      await flyway(GUIDED).success();
      expect(await stage.updates()).toBe(1);
    });

    it('is told to pass the variable on', async () => {
      const { code, stderr } = await flyway(GUIDED.replace(/&options=[^"]*/, '')).result();
      expect([code, await stage.updates()]).toEqual([1, 0]);
      expect(stderr).toContain('pass its value as the connection parameter "options"');
    });
  });
});
