/** The promises of `write` on PostgreSQL. A stage has used token 1, so a write under that token is a batch. */
import { expect } from 'vitest';
import { expectLimit, ISOLATIONS, type Scenario, succeeded, WAIT } from './scenarios.js';
import { SHARED, type Stage } from './stage.js';

const sleep = (seconds: number): object => ({ text: `select pg_sleep(${seconds})::text` });

/** Returns a statement that counts its runs, even those that are rolled back, and fails with `error` in the first. */
async function failsOnce({ database, row }: Stage, error: string) {
  await database.one(`create sequence runs_${row}`);
  await database.one(`create function run_${row}() returns integer language plpgsql security definer as
    $$ begin if nextval('runs_${row}') = 1 then raise ${error}; end if; return 0; end $$`);
  return {
    statement: { text: `select run_${row}()` },
    runs: async () => Number(await database.one(`select pg_sequence_last_value('runs_${row}')`)),
  };
}

/** This scenario also runs on MySQL and MariaDB. */
export async function commitsStatements(stage: Stage): Promise<void> {
  const statements = [
    { text: `-- first\n/* second */ UPDATE plain set n = n + 1 where abs(id) = ${stage.row} -- last` },
    stage.add(5),
    { text: 'delete from counters where domain = $1;\n', values: ["'; commit; -- \\ é"] },
  ];
  for (const nth of [1, 2, 2]) expect(succeeded(await stage.write(nth, statements).result())).toEqual([2, 1, 0]);
  expect([await stage.stored(), await stage.stored('plain')]).toEqual([15, 3]);
  expect(succeeded(await stage.write(2, []).result())).toEqual([]);
}

export const WRITE_SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'commits hundreds of statements, or none of them'(stage) {
    const many = Array.from({ length: 300 }, () => stage.add(1));
    expect((await stage.write(1, [...many, { text: 'select 1 / 0' }]).result()).message).toMatch(/division by zero/);
    expect(succeeded(await stage.write(1, many).result())).toEqual(many.map(() => 1));
    expect(await stage.stored()).toBe(300);
  },

  async 'rolls back after a wrong number of values, and keeps the raise'(stage) {
    const wrong = [[1], [stage.row, 1, stage.row]].map((values) => ({ ...stage.add(1), values }));
    for (const nth of [1, 2])
      expect(await stage.write(nth, [stage.add(1), ...wrong]).result()).toMatchObject({ error: 'failed' });
    expect(await stage.write(1, [stage.add(1)]).result()).toMatchObject({ error: 'stale' });
    expect(await stage.stored()).toBe(0);
  },

  async 'keeps the raise if a statement cannot be prepared'(stage) {
    expect(await stage.write(2, [{ text: 'delete from nowhere' }]).result()).toMatchObject({ error: 'failed' });
    expect(await stage.write(1, [stage.add(1)]).result()).toMatchObject({ error: 'stale' });
  },

  async 'runs no statement under a stale or rejected lease'(stage) {
    const { statement, runs } = await failsOnce(stage, 'division_by_zero');
    for (const lease of [stage.lease(1, { incarnation: 'b' }), stage.lease(1, { cluster: 'other' }), 2 ** 52])
      expect(await stage.write(lease, [statement]).result()).toMatchObject({ error: 'rejected' });
    await stage.setFence(2);
    expect(await stage.write(1, [statement]).result()).toMatchObject({ error: 'stale' });
    expect(await runs()).toBe(0);
  },

  ...Object.fromEntries(
    ISOLATIONS.map((isolation): [string, Scenario] => [
      `is stale behind a waiting raise, which sees the last commit at ${isolation}`,
      async (stage) => {
        const former = await stage.held(stage.begin(1, [stage.increment, WAIT]));
        const text = `update plain set n = n + (select n from counters where id = ${stage.row})
          where id = ${stage.row} and current_setting('transaction_isolation') = '${isolation}'`;
        const write = (nth: number) => stage.write(nth, [{ text }], { isolation });
        expect(succeeded(await write(1).result())).toEqual([1]);
        const next = write(2);
        await stage.queued(1);
        const late = write(1);
        await stage.queued(2);
        succeeded(await stage.resume(former));
        succeeded(await next.result());
        expect(await late.result()).toMatchObject({ error: 'stale' });
        succeeded(await write(2).result());
        expect(await stage.stored('plain')).toBe(2);
      },
    ]),
  ),

  async 'fails once its fence has moved back'(stage) {
    succeeded(await stage.write(2, []).result());
    await stage.setFence(1);
    for (const nth of [2, 2, 1])
      expect(await stage.write(nth, [stage.add(1)]).result()).toMatchObject({ error: 'moved_back' });
    expect(await stage.stored()).toBe(0);
  },

  async 'cannot write under a shared lease, or to the rows of another domain'(stage) {
    const plain = { text: stage.plain() };
    expect((await stage.write(stage.lease(1, SHARED), [plain]).result()).message).toMatch(/shared/);
    const other = { text: `insert into counters values (${-stage.row}, 'other', 0)` };
    expect((await stage.write(1, [plain, other]).result()).message).toMatch(/protected/);
    expect(await stage.stored('plain')).toBe(0);
  },

  async 'rejects a statement that could end the transaction'(stage) {
    const hidden = ['/* /* */ select */ commit', '/* /*/ select */ */ commit', '-- select\rcommit --\nselect'];
    for (const text of ['commit', 'END', 'rollback and chain', 'select 1; commit', '', ...hidden])
      expect((await stage.write(1, [stage.add(1), { text }]).result()).message, text).toMatch(/must be one INSERT/);
    expect(await stage.stored()).toBe(0);
  },

  async 'does not repeat the statements after a lost connection'(stage) {
    const { statement, runs } = await failsOnce(stage, "debug 'first'");
    const statements = [stage.add(1), statement, { text: 'select pg_terminate_backend(pg_backend_pid())' }];
    expect(await stage.write(1, statements).result()).toMatchObject({ error: 'failed' });
    expect([await runs(), await stage.stored()]).toEqual([1, 0]);
  },
};

/** These scenarios are for the libraries that send a batch. */
export const BATCH_SCENARIOS: Readonly<Record<string, Scenario>> = {
  async 'repeats a batch that a deadlock has undone'(stage) {
    const { statement, runs } = await failsOnce(stage, 'deadlock_detected');
    expect(succeeded(await stage.write(1, [stage.add(1), statement]).result())).toEqual([1, 1]);
    expect([await runs(), await stage.stored()]).toEqual([2, 1]);
  },

  ...Object.fromEntries(
    Object.entries({ 'one statement': [600], 'the sum of the statements': [1.6, 1.6] }).map(
      ([name, seconds]): [string, Scenario] => [
        `applies the limit to ${name}`,
        async (stage) => {
          // These options may select a new guard, which has not used the token.
          const options = { limitMs: 3_000 };
          succeeded(await stage.write(1, [], options).result());
          expectLimit(await stage.write(1, [stage.add(1), ...seconds.map(sleep)], options).result(), 3);
          expect(await stage.stored()).toBe(0);
        },
      ],
    ),
  ),
};
