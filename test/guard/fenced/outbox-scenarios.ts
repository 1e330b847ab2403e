/** The promises of `enqueue`. An adapter takes the same object as a step of `fenced` and as a statement of `write`. */
import { expect } from 'vitest';
import { succeeded } from './scenarios.js';
import { SHARED, type Stage } from './stage.js';

type Call = 'fenced' | 'write';

/** The text is in the form in which PostgreSQL prints it. It has the placeholders of every driver. */
const EXACT = String.raw`{"a": 18446744073709551615, "b": -0.1234567890123456789012345678901234567890, "c": [null, true, "'; %s $1 ? :p0 \\ \" \n <é😀>"]}`;

function send(stage: Stage, call: Call, lease: number | object, ...entries: object[]) {
  const parts = entries.map((entry) => ({ enqueue: { queue: 'pay', domain: stage.domain, json: EXACT, ...entry } }));
  return call === 'fenced' ? stage.run(lease, parts) : stage.write(lease, parts).result();
}

export async function enqueues(stage: Stage, call: Call): Promise<void> {
  const { database, domain } = stage;
  const stored = (column: string) =>
    database.one(`select array_agg(${column}::text order by position) from fencing.outbox where domain = '${domain}'`);
  const value = succeeded(await send(stage, call, 2, {}, { asValue: true }, { json: '"7"', cancelIfSuperseded: true }));
  expect(value).toEqual(call === 'write' ? [1, 1, 1] : ((await stored('id')) as string[])[2]);

  expect(await send(stage, call, 1, {})).toMatchObject({ error: 'stale' });
  expect(await send(stage, call, stage.lease(2, SHARED), {})).toMatchObject({ error: 'failed' });
  for (const wrong of [{ queue: 'two words' }, { domain: 'other' }, { json: 'NaN' }, { json: '"\\u0000"' }])
    expect(await send(stage, call, 2, {}, wrong), JSON.stringify(wrong)).toMatchObject({ error: 'failed' });

  expect(await stored('payload')).toEqual([EXACT, EXACT, '"7"']);
  expect(await stored('(queue, cancel_if_superseded)')).toEqual(['(pay,f)', '(pay,f)', '(pay,t)']);
}

/** This scenario changes the schema, so it must run alone. */
export async function explainsMissingOutbox(stage: Stage, call: Call): Promise<void> {
  const { database } = stage;
  if (database.dialect === 'mysql') {
    expect((await send(stage, call, 1, {})).message).toMatch(/needs PostgreSQL.*table of your own/);
    return;
  }
  await database.one('alter function fencing.enqueue rename to hidden');
  try {
    expect((await send(stage, call, 1, {})).message).toMatch(/fence migrate/);
  } finally {
    await database.one('alter function fencing.hidden rename to enqueue');
  }
}
