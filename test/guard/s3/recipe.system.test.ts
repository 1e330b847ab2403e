/** Follows the manual's recipe for large files, with the page's own statements, and checks its warning. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { isStale, postgresFence } from '../../../src/guard/postgres/index.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { MINIO } from '../../support/third-party/s3.js';
import { blocksIn } from '../../support/snippets.js';
import { FencedDatabase } from '../postgres/database.js';
import { MinioFixture } from './minio.js';
import { leaseOf } from './support.js';

const [SETUP = '', COMMIT = '', LOOK_UP = '', ORPHANS = ''] = blocksIn(
  readFileSync('docs/guards/s3.md', 'utf8'),
  'sql',
);

describe.skipIf(!MINIO.isHere)(`large files on ${MINIO.name}`, () => {
  const minio = new MinioFixture();
  const download = async (key: string) => (await minio.s3.getObject(minio.at(key))).Body?.transformToString();
  const upload = async (token: number, text: string, folder = 'reports') => {
    const key = `${folder}/${token}/${randomUUID()}`;
    await minio.s3.putObject({ ...minio.at(key), Body: text });
    return key;
  };

  for (const kind of POSTGRES.slice(0, 1)) {
    it.skipIf(kind.bin === undefined)(
      `rejects a stale uploader and removes only orphans, with ${kind.name}`,
      async () => {
        await using database = await FencedDatabase.start(kind);
        await database.pool.query(SETUP);
        const fence = postgresFence(database.pool);
        const fenced = (token: number, sql: string, ...values: unknown[]) =>
          fence.fenced(leaseOf(token, 'reports'), (tx) => tx.query(sql, values));
        const read = async () => download(String(await database.one(LOOK_UP, ['daily'])));
        const sweep = async (token: number) => {
          const { rows } = await fenced(token, ORPHANS, await minio.keys('reports/'), token);
          const keys = rows.map((row) => String(row['listed']));
          for (const key of keys) await minio.s3.deleteObject(minio.at(key));
          return keys;
        };

        const first = await upload(9, 'first');
        await fenced(9, COMMIT, 'daily', first);
        const [paused, live, later] = await Promise.all([upload(9, 'stale'), upload(10, 'live'), upload(11, 'later')]);
        await upload(1, 'foreign', 'reports/7');
        expect(await sweep(10)).toEqual([paused]);
        await expect(fenced(9, COMMIT, 'daily', paused)).rejects.toSatisfy(isStale);
        await expect(database.one(COMMIT, ['daily', paused])).rejects.toMatchObject({ code: 'FT002' });
        expect(await read()).toBe('first');

        await fenced(10, COMMIT, 'daily', live);
        const late = await upload(9, 'stale');
        await expect(fenced(9, COMMIT, 'daily', late)).rejects.toSatisfy(isStale);
        expect((await sweep(10)).sort()).toEqual([first, late].sort());
        await expect(download(first)).rejects.toMatchObject({ name: 'NoSuchKey' });
        expect(await read()).toBe('live');

        await fenced(11, COMMIT, 'daily', later);
        await expect(sweep(10)).rejects.toSatisfy(isStale);
        expect(await read()).toBe('later');
      },
    );
  }

  it('a token in the metadata does not stop a stale holder', async () => {
    const put = (token: string, text: string, etag?: string) =>
      minio.s3.putObject({ ...minio.at('plain'), Body: text, Metadata: { token }, IfMatch: etag });
    const { ETag: etag } = await put('2', 'same');
    await put('3', 'same', etag);
    await put('2', 'stale', etag);
    expect(await download('plain')).toBe('stale');
  });
});
