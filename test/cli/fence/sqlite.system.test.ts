/** `fencepost fence` on a SQLite file that the guard writes to. */
import { closeSync, existsSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { sqliteFence } from '../../../src/guard/sqlite/index.js';
import { SQLITE } from '../../support/third-party/sqlite.js';
import { doctor, fence } from './support.js';
import { outcomeOfSync } from '../../guard/outcomes.js';

/** The command's own driver. Two copies of SQLite in one process would not see each other's file locks. */
const driver = SQLITE.find(({ name }) => name.includes('node:sqlite'));
const TOKEN = 1_796_000_000_000_041n;
const lease = (token: bigint, incarnation = 'f00') => ({ domain: 'orders/eu', token, cluster: 'prod', incarnation });

describe.skipIf(driver?.open === undefined)(`fence on SQLite through ${driver?.name ?? ''}`, () => {
  let folder: string;
  let file: string;
  let at: string;
  const opened: { close(): unknown }[] = [];

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'fencepost-fence-'));
    file = join(folder, 'orders.db');
    at = `sqlite:${file}`;
  });
  afterEach(async () => {
    for (const db of opened.splice(0)) db.close();
    await rm(folder, { recursive: true });
  });

  function open() {
    const db = driver?.open?.(file);
    if (db === undefined) throw new Error('no driver');
    opened.push(db);
    db.exec('pragma synchronous = full');
    return db;
  }
  /** A guard that has accepted this token. */
  function raised(token: bigint) {
    const guard = sqliteFence(open());
    expect(outcomeOfSync(() => guard.fenced(lease(token), () => null)).status).toBe('applied');
    return guard;
  }

  it("migrate creates the guard's table, can print its SQL, and changes nothing the second time", async () => {
    const { db } = { db: open() };
    db.exec('create table stock (qty)');
    expect(JSON.parse((await fence(`migrate --json --at ${at}`)).out)).toEqual({
      resource: expect.stringMatching(/^SQLite 3\.\d+\.\d+, /) as string,
      before: null,
      after: 1,
    });
    raised(TOKEN);
    expect(JSON.parse((await fence(`migrate --json --at ${at}`)).out)).toMatchObject({ before: 1, after: 1 });
    expect(JSON.parse((await fence(`show --json --at ${at}`)).out)).toMatchObject({
      fences: [{ token: String(TOKEN) }],
    });
    const { out } = await fence('migrate --print --at sqlite:x');
    expect(out).toContain('create table if not exists fencepost_fence (');
    db.exec(`drop table fencepost_fence; drop table fencepost_fence_history; ${out}`);
    raised(TOKEN);
  });

  it('show and reset keep tokens exact; reset records the note and lets the holder write again', async () => {
    raised(2n ** 62n + 1n);
    // The guard that has raised the fence would report the reset as a loss.
    const guard = sqliteFence(open());
    expect(JSON.parse((await fence(`show orders/eu --json --at ${at}`)).out)).toMatchObject({
      fences: [
        { domain: 'orders/eu', token: '4611686018427387905', date: null, issuer: 'fencepost:prod', incarnation: 'f00' },
      ],
      observed: [],
    });
    expect(outcomeOfSync(() => guard.fenced(lease(TOKEN), () => null)).status).toBe('stale');
    const done = await fence(`reset orders/eu ${TOKEN} --note poisoned --at ${at}`);
    expect(done.code).toBe(0);
    expect(done.out).toContain('before       4611686018427387905\nnow          1796000000000041\n');
    expect(guard.fence('orders/eu')).toEqual({ token: TOKEN, issuer: 'fencepost:prod', incarnation: 'f00' });
    expect(outcomeOfSync(() => guard.fenced(lease(TOKEN - 1n), () => null)).status).toBe('stale');
    expect(outcomeOfSync(() => guard.fenced(lease(TOKEN), () => null)).status).toBe('applied');
    await fence(`reset orders/eu ${TOKEN} --note restored --incarnation f01 --at ${at}`);
    expect(outcomeOfSync(() => guard.fenced(lease(TOKEN, 'f01'), () => null)).status).toBe('applied');
    const notes = open().prepare(
      "select group_concat(note || ' ' || token_before) as notes from fencepost_fence_history",
    );
    expect(notes.get()).toEqual({ notes: `poisoned 4611686018427387905,restored ${TOKEN}` });
  });

  it('reset syncs the removal of the journal', async () => {
    raised(TOKEN);
    const db = open();
    // The setting belongs to a connection, and a trigger runs on the command's connection.
    db.exec(`create table seen (synchronous);
      create trigger spy after update on fencepost_fence begin insert into seen select * from pragma_synchronous; end`);
    expect(await fence(`reset orders/eu 5 --note x --at ${at}`)).toMatchObject({ code: 0 });
    expect(db.prepare('select * from seen').get()).toEqual({ synchronous: 3 });
  });

  it('works outside a project', async () => {
    raised(TOKEN);
    const shown = await fence(`show --json --at ${at}`, undefined, folder);
    expect([shown.code, shown.out]).toEqual([0, expect.stringContaining(`"${TOKEN}"`)]);
  });

  it('show and reset exit with 1 for a domain without a fence, and reset creates none', async () => {
    const guard = raised(TOKEN);
    for (const line of ['show orders/mars', 'reset orders/mars 5 --note x']) {
      const { code, err } = await fence(`${line} --at ${at}`);
      expect(code).toBe(1);
      expect(err).toContain('orders/mars has no fence');
    }
    expect(guard.fence('orders/mars')).toBeUndefined();
  });

  it('reset fails when another connection holds the write lock for longer than --timeout-ms', async () => {
    const guard = raised(TOKEN);
    const other = open();
    other.exec('begin immediate');
    const { code, err } = await fence(`reset orders/eu 5 --note x --timeout-ms 50 --at ${at}`);
    other.exec('rollback');
    expect(code).toBe(3);
    expect(err).toContain(`REFUSED: fence: ${file} refused: database is locked`);
    expect(guard.fence('orders/eu')?.token).toBe(TOKEN);
  });

  it('creates no file, and rejects a file that is not a SQLite database', async () => {
    const missing = await fence(`migrate --at ${at}`);
    expect(missing.code).toBe(3);
    expect(missing.err).toContain(`NO_CONNECTION: fence: ${file} cannot be opened: there is no such file; `);
    expect(existsSync(file)).toBe(false);
    expect((await fence(`show --at sqlite:${folder}/no/such.db`)).err).toContain('NO_CONNECTION: fence: ');
    writeFileSync(file, 'no database, but as long as the head of one would be'.repeat(20));
    expect((await fence(`show --at ${at}`)).err).toMatch(
      /orders\.db (?:refused|cannot be opened): file is not a database/,
    );
  });

  it('says how to migrate a file without the fence table', async () => {
    open().exec('create table stock (qty)');
    for (const line of ['show', 'show orders/eu', 'reset orders/eu 5 --note x']) {
      const { code, err } = await fence(`${line} --at ${at}`);
      expect(code).toBe(3);
      expect(err).toContain('this file has no fence table: run fencepost fence migrate');
    }
    expect(await doctor(at)).toMatchObject({
      code: 1,
      faults: ['not-migrated fencepost_fence'],
      report: { fences: null },
    });
  });

  it('rejects an unrelated table with the name of the fence table', async () => {
    open().exec('create table fencepost_fence (domain text primary key, token real, issuer text, incarnation text)');
    for (const line of ['show', 'migrate', 'reset orders/eu 5 --note x'])
      expect((await fence(`${line} --at ${at}`)).err).toContain('is not the fence table: rename it');
    expect(await doctor(at)).toMatchObject({
      code: 1,
      faults: ['fence-table fencepost_fence'],
      report: { fences: null },
    });
  });

  it('doctor only notes the unlimited write lock for a healthy file', async () => {
    raised(TOKEN);
    expect(await doctor(at)).toMatchObject({
      code: 0,
      faults: [],
      notes: ['no-limit write lock'],
      report: { fences: 1 },
    });
  });

  it('doctor reports a trigger on the fence table', async () => {
    raised(TOKEN);
    const db = open();
    db.exec('create trigger t after update on fencepost_fence begin delete from fencepost_fence; end');
    expect(await doctor(at)).toMatchObject({ code: 1, faults: ['fence-trigger t'] });
    db.exec('drop trigger t');
    expect(await doctor(at)).toMatchObject({ code: 0 });
  });

  it('doctor reports a damaged page', async () => {
    raised(TOKEN);
    const db = open();
    const { root } = db.prepare("select rootpage as root from sqlite_schema where name = 'fencepost_fence'").get() as {
      readonly root: number;
    };
    for (const each of opened.splice(0)) each.close();
    expect(await doctor(at)).toMatchObject({ code: 0 });
    const handle = openSync(file, 'r+');
    writeSync(handle, Buffer.alloc(64, 0xee), 0, 64, (root - 1) * 4_096);
    closeSync(handle);
    expect(await doctor(at)).toMatchObject({ code: 1, faults: ['damaged fencepost_fence'], report: { fences: null } });
  });
});
