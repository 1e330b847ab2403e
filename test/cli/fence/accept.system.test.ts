/** Tests `fence doctor --accept`. `managed.full.system.test.ts` has the findings of real providers. */
import { expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { addressOf, doctor, fence } from './support.js';

it.each([
  ['doctor --accept not-durable=', /--accept "not-durable=" must be CODE or CODE=SUBJECT/],
  ['doctor --accept not-durable:fsync', /must be CODE or CODE=SUBJECT/],
  ['doctor --accept not-migrated', /--accept cannot accept not-migrated, because .* cannot check the fences/],
  ['doctor --accept not-migrated=fencing', /cannot accept not-migrated/],
  ['doctor --accept fence-table', /cannot accept fence-table/],
  ['doctor --accept damaged=orders', /cannot accept damaged/],
  ['doctor --accept procedure-missing', /cannot accept procedure-missing/],
  ['migrate --accept not-durable', /--accept applies only to doctor/],
])('fence %s is a usage error', async (line, message) => {
  const { code, err } = await fence(`${line} --at postgres://127.0.0.1:1/shop`);
  expect([code, err]).toEqual([2, expect.stringMatching(message)]);
});

it('shows an accepted finding, and fails for every other', async (context) => {
  const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
  await using server = await PostgresServer.start(kind, ['fsync=off', 'full_page_writes=off']);
  const at = addressOf(server);
  await fence(`migrate --at ${at}`);
  const verdict = async (...accepted: string[]) => {
    const { code, report } = await doctor(at, accepted.map((each) => `--accept ${each}`).join(' '));
    const faults = report.findings.filter(({ weight }) => weight === 'fault');
    return [code, ...faults.map((each) => each.subject + ('accepted' in each ? ` ${String(each.accepted)}` : ''))];
  };
  expect(await verdict()).toEqual([1, 'fsync', 'full_page_writes']);
  expect(await verdict('not-durable=fs', 'standby=fsync', 'not')).toEqual([1, 'fsync', 'full_page_writes']);
  expect(await verdict('not-durable=fsync')).toEqual([1, 'full_page_writes', 'fsync true']);
  const both = [0, 'fsync true', 'full_page_writes true'];
  expect(await verdict('not-durable=fsync', 'not-durable=full_page_writes')).toEqual(both);
  expect(await verdict('not-durable')).toEqual(both);

  for (const typo of ['not-durabel=fsync', 'not-durable=fsnyc', 'not-durable=fsync,full_page_writes', 'standby']) {
    const { code, err } = await fence(`doctor --json --accept not-durable --accept ${typo} --at ${at}`);
    expect([code, err.split('\n')]).toEqual([0, [expect.stringContaining(`--accept ${typo} matches no finding`)]]);
  }
  // A note is a finding too.
  expect((await fence(`doctor --accept no-protected-tables --at ${at}`)).err).toBe('');

  const { out, err } = await fence(`doctor --accept not-durable=fsync --at ${at}`);
  expect(err).toBe('');
  expect(out).toMatch(/^found +1\naccepted +1$/m);
  expect(out).toMatch(/^not-durable: full_page_writes\n.*\n\naccepted: not-durable: fsync\n {2}is off/m);
});
