/** Tests the warning for a parameter of `--fence` that nothing reads. */
import { expect, it } from 'vitest';
import { freePort } from '../../../src/testing/processes/ports.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { addressOf, fence, FOLDER } from '../fence/support.js';
import { run } from '../kit.js';

const UNREACHABLE = 'postgres://app:hunter2@127.0.0.1:1/shop';

/** No cluster listens, because the warning must come before the lease. */
const runWith = async (address: string) =>
  await run(`run a --endpoints 127.0.0.1:${await freePort()} --timeout-ms 2000 --fence ${address} -- true`, undefined, {
    folder: FOLDER,
  });
const namesIn = (err: string) => err.match(/(?<=ignores the unknown parameter ")[^"]*/g) ?? [];

it.each([
  ['sslmode=require&channelbinding=require', ['channelbinding']],
  ['sslMode=require&requireauth=&sslMode=prefer', ['sslMode', 'requireauth']],
  ['channel_binding=prefer&keepalives_idle=5&application_name=job', []],
  ['uselibpqcompat=true&statement_timeout=5000', []],
  ['schema=public&pgbouncer=true&connection_limit=1&pool_timeout=0', []],
])('?%s warns of %j, and run still tries to connect', async (query, names) => {
  const { code, err } = await runWith(`${UNREACHABLE}?${query}`);
  expect([code, namesIn(err)]).toEqual([125, names]);
  expect(err).toContain('ECONNREFUSED');
  expect(err).not.toContain('hunter2');
});

it.each(['postgres://127.0.0.1:1?hunter2@db/shop', 'postgres://app@127.0.0.1:1/shop?password=a&hunter2=b'])(
  'names no parameter of %s, because it may be a part of the password',
  async (address) => {
    const { code, err } = await runWith(address);
    expect(code).toBe(125);
    expect(err).not.toContain('hunter2');
  },
);

it('names such a parameter once the login has succeeded', async (context) => {
  const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');
  await using server = await PostgresServer.start(kind);
  await fence(`migrate --at ${addressOf(server)}`);
  for (const query of ['password=a&channelbinding=require', 'channelbinding=require'])
    expect(namesIn((await runWith(`${addressOf(server)}?${query}`)).err)).toEqual(['channelbinding']);
});
