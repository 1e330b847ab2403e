/** The promises of `fenced` on a SQL database. */
import { expect } from 'vitest';
import type { Message } from '../../suites/clients/conformance/adapter.js';
import { headersOf, SHARED, type Stage, tokenOf } from './stage.js';

export type Scenario = (stage: Stage) => Promise<void>;

export const WAIT = { wait: true };
const SHORT = { limitMs: 3_000 };
export const ISOLATIONS = ['read committed', 'repeatable read', 'serializable'];

export function succeeded({ error, message, value }: Message): unknown {
  expect(error, message).toBeUndefined();
  return value;
}

export function expectLimit({ error, message }: Message, seconds: number): void {
  expect(error, message).toBe('limit');
  expect(message).toMatch(new RegExp(`\\b${seconds}(?:000 ?ms|(?:\\.0)? ?s)`));
  expect(message).toMatch(/raise.*(?:limit|timeout)/is);
}

const seesLastCommit =
  (isolation: string): Scenario =>
  async (stage) => {
    const former = await stage.held(stage.begin(1, [stage.increment, WAIT]));
    const next = stage.begin(2, [stage.read], { isolation });
    await stage.queued(1);
    succeeded(await stage.resume(former));
    expect(succeeded(await next.result())).toBe(1);
  };

/** The write after `steps` goes to the protected table, so it must never be stored. */
const leaves =
  (...steps: object[]): Scenario =>
  async (stage) => {
    expect(await stage.run(1, steps)).toMatchObject({ error: 'failed' });
    expect(await stage.run(1, [...steps, stage.increment])).toMatchObject({ error: 'failed' });
    expect(await stage.stored()).toBe(0);
  };

const blocksNoLonger =
  (step: (stage: Stage) => object): Scenario =>
  async (stage) => {
    const former = await stage.held(stage.begin(1, [stage.increment, WAIT, step(stage)], SHORT));
    const ended = stage.resume(former);
    expect(succeeded(await stage.run(2, [stage.read]))).toBe(0);
    expectLimit(await ended, 3);
  };

/**
 * These scenarios also use the pool outside the guard. They run first, because the others make the server close
 * connections, and a pool may hand one out before it notices.
 */
export const CALLER_SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'sees a commit that followed an earlier read of its session'(stage) {
    const next = await stage.held(stage.begin(2, [stage.increment], { preload: stage.row }));
    succeeded(await stage.run(1, [stage.increment]));
    const { error, message } = await stage.resume(next);
    // A guard may instead reject a session that still holds the read's entity or transaction.
    if (error !== undefined) expect(message).toMatch(/session|transaction/);
    expect(await stage.stored()).toBe(error === undefined ? 2 : 1);
  },

  async "keeps the locks and writes of the caller's transaction"(stage) {
    const { adapter, database, row } = stage;
    const lock = `select n from plain where id = ${row} for update`;
    const rowIsFree = async () => (await database.one(`${lock} skip locked`)) !== undefined;
    const keyIsFree = () => database.one(`select pg_try_advisory_xact_lock(${row})`);
    const cases: [string, () => Promise<unknown>][] = [
      [stage.plain(), rowIsFree],
      [lock, rowIsFree],
    ];
    if (database.dialect === 'postgres') cases.push([`select pg_advisory_xact_lock(${row})::text`, keyIsFree]);
    for (const [before, isFree] of cases) {
      const stored = await stage.stored('plain');
      const fields = { lease: stage.lease(2), limitMs: 600_000, before, steps: [stage.read] };
      const call = await stage.held(adapter.send('nested', fields));
      const ended = await isFree();
      const { error, message } = await stage.resume(call);
      if (error !== undefined) expect(message).toMatch(/transaction/);
      expect([ended, await stage.stored('plain')], before).toEqual([false, stored]);
    }
  },
};

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'commits the work and returns its value'(stage) {
    succeeded(await stage.run(1, [stage.increment]));
    expect(succeeded(await stage.run(2, [stage.increment, stage.read]))).toBe(2);
    expect(await stage.stored()).toBe(2);
  },

  async 'rolls failed work back, throws its error, and keeps the raise'(stage) {
    expect(await stage.run(2, [stage.increment, { sql: stage.plain() }, { fail: true }])).toMatchObject({
      error: 'work',
    });
    expect([await stage.stored(), await stage.stored('plain')]).toEqual([0, 0]);
    expect(await stage.run(1, [])).toMatchObject({ error: 'stale' });
  },

  async 'throws for a stale or rejected lease, and does not run the work'(stage) {
    succeeded(await stage.run(2, []));
    const others = [stage.lease(3, { cluster: 'other' }), stage.lease(2, { incarnation: 'b' }), stage.lease(2 ** 52)];
    expect(await stage.run(1, [{ fail: true }])).toMatchObject({ error: 'stale' });
    for (const lease of others) expect(await stage.run(lease, [{ fail: true }])).toMatchObject({ error: 'rejected' });
  },

  ...Object.fromEntries(
    ISOLATIONS.map((level) => [`sees the former holder's last commit at ${level}`, seesLastCommit(level)]),
  ),

  async 'keeps the isolation level'(stage) {
    for (const [isolation, seen] of [
      ['repeatable read', 0],
      ['read committed', 2],
    ] as const) {
      const call = await stage.held(
        stage.begin(2, [{ sql: 'select count(*) from plain' }, WAIT, stage.read], { isolation }),
      );
      succeeded(await stage.run(2, [stage.increment]));
      expect(succeeded(await stage.resume(call)), isolation).toBe(seen);
    }
  },

  async 'passes the fences of several leases, or none'(stage) {
    const other = `${stage.domain}/other`;
    const run = (own: object, nth: number, more?: Record<string, string>) =>
      stage.adapter
        .send('fenced', { leases: [headersOf(other, nth, more), own], limitMs: 600_000, steps: [stage.increment] })
        .result();
    succeeded(await run(stage.lease(2), 5, SHARED));
    const stale = await run(stage.lease(3), 4);
    expect([stale.error, stale.message]).toEqual(['stale', expect.stringContaining(tokenOf(5))]);
    succeeded(await stage.run(2, []));
    expect(await run(stage.lease(1), 6)).toMatchObject({ error: 'stale' });
    expect(await run(stage.lease(2, SHARED), 5)).toMatchObject({ error: 'failed' });
    await stage.database.one(`update ${stage.database.fences} set token = ${tokenOf(4)} where domain = '${other}'`);
    expect(await run(stage.lease(2), 5)).toMatchObject({ error: 'moved_back' });
    expect(await stage.stored()).toBe(1);
  },

  'fails after a COMMIT statement': leaves({ sql: 'commit' }),
  'fails after COMMIT AND CHAIN': leaves({ sql: 'commit and chain' }),
  'fails after a ROLLBACK statement': leaves({ sql: 'rollback' }),
  "fails after the library's commit": leaves({ commit: true }),

  async 'does not repeat work that committed before a deadlock'(stage) {
    const deadlock =
      stage.database.dialect === 'mysql'
        ? "signal sqlstate '40001' set mysql_errno = 1213"
        : "do 'begin raise deadlock_detected; end'";
    expect(
      await stage.run(
        1,
        [stage.plain(), 'commit', deadlock].map((sql) => ({ sql })),
      ),
    ).toMatchObject({ error: 'failed' });
    expect(await stage.stored('plain')).toBeLessThanOrEqual(1);
  },

  async 'keeps the fence through the rollback of a savepoint'(stage) {
    const steps = ['savepoint mine', stage.plain(), 'rollback to savepoint mine'].map((sql) => ({ sql }));
    const call = await stage.held(stage.begin(2, [...steps, WAIT, stage.increment]));
    const next = stage.begin(3, [stage.read]);
    await stage.queued(1);
    succeeded(await stage.resume(call));
    expect([succeeded(await next.result()), await stage.stored('plain')]).toEqual([1, 0]);
  },

  async 'reports no success for writes that a swallowed deadlock undid'(stage) {
    const rows = [stage.row, -stage.row];
    const calls = rows.map((row) => stage.begin(1, [{ sql: stage.plain(row) }, WAIT, { swallow: stage.plain(-row) }]));
    for (const call of calls) await stage.held(call);
    // The victim either fails, or repeats all of its work.
    const commits = (await Promise.all(calls.map((call) => stage.resume(call)))).filter(({ error }) => !error).length;
    expect(commits).toBeGreaterThan(0);
    for (const row of rows) expect(await stage.stored('plain', row)).toBe(commits);
  },

  async 'is read-only under a shared lease'(stage) {
    const lease = stage.lease(2, SHARED);
    for (const step of [{ sql: stage.plain() }, stage.increment]) {
      const { error, message } = await stage.run(lease, [step]);
      expect([error, message]).toEqual(['failed', expect.stringMatching(/shared/)]);
    }
    expect([succeeded(await stage.run(lease, [stage.read])), await stage.stored('plain')]).toEqual([0, 0]);
    expect(await stage.run(1, [])).toMatchObject({ error: 'stale' });
    succeeded(await stage.run(3, [stage.increment]));
  },

  async 'is read-only under a shared lease of the client'(stage) {
    const acquire = { domain: `${stage.domain}/live`, ttlMs: 60_000, shared: true };
    const { message } = await stage.adapter.send('fenced', { acquire, steps: [{ sql: stage.plain() }] }).result();
    expect(message).toMatch(/shared/);
    expect(await stage.stored('plain')).toBe(0);
  },

  async 'lets the readers of a new token overlap'(stage) {
    const writer = await stage.held(stage.begin(1, [stage.increment, WAIT]));
    const readers = [1, 2, 3].map(() => stage.begin(stage.lease(2, SHARED), [stage.read, WAIT]));
    await stage.queued(readers.length);
    succeeded(await stage.resume(writer));
    for (const reader of readers) await stage.held(reader);
    for (const reader of readers) expect(succeeded(await stage.resume(reader))).toBe(1);
  },

  async 'fails once its fence has moved back, until it has a new lease'(stage) {
    const { database, domain } = stage;
    succeeded(await stage.run(2, [stage.read]));
    await stage.setFence(1);
    for (const nth of [2, 2, 1]) expect(await stage.run(nth, [stage.increment])).toMatchObject({ error: 'moved_back' });
    expect(succeeded(await stage.run(3, [stage.read]))).toBe(0);
    await database.one(`delete from ${database.fences} where domain = '${domain}'`);
    expect(await stage.run(3, [])).toMatchObject({ error: 'moved_back' });
  },

  async 'bounds the wait for an idle holder'(stage) {
    const former = await stage.held(stage.begin(1, [stage.increment, WAIT], SHORT));
    expect(succeeded(await stage.run(2, [stage.read]))).toBe(0);
    expectLimit(await stage.resume(former), 3);
  },

  'bounds the wait for a busy holder': blocksNoLonger((stage) => ({ busy: stage.plain() })),

  'bounds the wait for a holder in one long write': blocksNoLonger((stage) => ({
    sql: `${stage.plain()} and ${stage.database.dialect === 'mysql' ? 'sleep(600) = 0' : 'pg_sleep(600)::text is not null'}`,
  })),

  async "takes the lease's TTL as its limit"({ adapter, database, domain }) {
    const acquire = { domain: `${domain}/live`, ttlMs: 4_000, shared: false };
    const sql = database.dialect === 'mysql' ? 'select sleep(600)' : 'select pg_sleep(600)::text';
    expectLimit(await adapter.send('fenced', { acquire, steps: [{ sql }] }).result(), 4);
  },

  async 'gives one statement more than a third of the limit'(stage) {
    const sleep = stage.database.dialect === 'mysql' ? 'sleep(4.2)' : 'pg_sleep(4.2)::text';
    succeeded(await stage.run(1, [{ sql: `select ${sleep} from plain where id = ${stage.row}` }], { limitMs: 12_000 }));
  },
};

/** A paused process runs no timer, so the server must end its transaction. No other scenario may run meanwhile. */
export async function pausedHolder(stage: Stage): Promise<void> {
  const { adapter, database, domain } = stage;
  const former = await stage.held(stage.begin(1, [stage.increment, WAIT], { limitMs: 2_000 }));
  adapter.process.kill('SIGSTOP');
  try {
    const reset = database.dialect === 'mysql' ? 'call fencing_reset' : 'select fencing.reset';
    await database.one(`${reset}('${domain}', ${tokenOf(2)}, 'a successor', null, null)`);
  } finally {
    adapter.process.kill('SIGCONT');
  }
  expectLimit(await stage.resume(former), 2);
  expect(await stage.stored()).toBe(0);
}
