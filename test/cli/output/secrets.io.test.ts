/** No message of the command line quotes a password or a key, wherever and however it was typed. */
import { generateKeyPairSync } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runProgram } from '../../../src/cli/program.js';
import { errorWith } from '../../../src/client/errors.js';
import { NOTHING, run } from '../kit.js';

/** Drivers that connect to nothing. Their errors quote the user, the host and the database, as real ones do. */
const DRIVER = `
const fail = (what) => Promise.reject(Object.assign(new Error('no such ' + what), { code: 'ENOTFOUND' }));
class Client {
  constructor(given) {
    const { username, host, pathname } = new URL(given.connectionString ?? given);
    this.what = [username, host, pathname].map(decodeURIComponent).join(' ');
  }
  on() {}
  disconnect() {}
  connect() { return fail(this.what); }
}
const createConnection = ({ user, host, database }) => ({
  on() {},
  promise: () => ({ connect: () => fail([user, host, database].join(' ')) }),
});
class Database {
  close() {}
}
module.exports = Object.assign(Database, { Client, Redis: Client, createConnection });
`;
const folder = mkdtempSync(join(tmpdir(), 'fencepost-secrets-'));
for (const name of ['pg', 'mysql2', 'ioredis', 'better-sqlite3']) {
  mkdirSync(join(folder, 'node_modules', name), { recursive: true });
  writeFileSync(join(folder, 'node_modules', name, 'index.js'), DRIVER);
}
afterAll(() => {
  rmSync(folder, { recursive: true });
});

it.each([
  'fence migrate postgres://app:hunter2@db/app --at sqlite:x',
  'fence postgres://app:hunter2@db/app',
  'fence show --att=postgres://app:hunter2@db/app',
  'fence show --at:redis://:hunter2@db',
  'fence reset d postgres:/app:a"@hunter2@db --at sqlite:x',
  'fence migrate password=hunter2 --at sqlite:x',
  'fence show --password=hunter2',
  'fence --password hunter2 show',
  'fence show -phunter2',
  'status --endpoints app:hunter2@db:5432/app',
  '--at=mysql://app:hunter2@db/app status',
  'postgres://app:hunter2@db/app',
  'fence migrate PGPASSWORD=hunter2 --at sqlite:x',
  'fence migrate postgres://app:hunter2/app --at sqlite:x',
  'fence migrate --at postgres://app: hunter2@db/app',
  'fence reset d --password hunter2 --at sqlite:x',
  'fence reset d -a hunter2 --at sqlite:x',
  'fence show --password:hunter2',
  'fence show --passwordhunter2',
  'status --endpoints redis://app:hunter2,hunter2,hunter2@db',
  'status --ca-file https://app:hunter2//hunter2@host/ca.pem',
])('a usage error hides the password in: %s', async (line) => {
  const { code, out, err } = await run(line);
  expect(code).toBe(2);
  expect(out + err).not.toContain('hunter2');
});

describe.each(['', ' --json'])('an error%s hides the password', (flag) => {
  it.each([
    'postgres://app:hunter2@db/app',
    'postgres://db/app?password=hunter2',
    'postgres://app:12/hunter2@db/app',
    'postgres://app:x@hunter2/x@db/app',
    'postgres://app:x@hunter2#x@db/app',
    'postgres://app:x@hunter2?x@db/app',
    'postgres:app:hunter2@db/app',
    'postgres:/app:hunter2@db/app',
    'postgres://app;hunter2@db/app',
    'postgres://app%3Ahunter2@db/app',
    'postgres://db/app&password=hunter2',
    'postgres://db/app:hunter2',
    'mysql://app:hunter2%@db/app',
    'mysql://db/app;pwd=hunter2',
    'mysql://app:/hunter2@db',
    'redis://:x@hunter2#x@db',
    'sqlite:postgres://app:hunter2@db/app',
    'sqlite:orders.db?key=hunter2',
  ])('of --at %s', async (address) => {
    const { code, out, err } = await run(`fence show --at ${address}${flag}`, NOTHING, { folder });
    expect(code).toBe(3);
    expect(out + err).toContain('NO_CONNECTION');
    expect(out + err).not.toContain('hunter2');
  });

  it('that a node quotes', async () => {
    const address = 'postgres://app:hunter2@db/app';
    const { out, err } = await run(`list ${address}${flag}`, () => errorWith('INVALID_REQUEST', `bad ${address}`));
    expect(out + err).toContain('bad postgres://app:***@db/app');
  });
});

it('a well-formed address keeps its details, even if the password is the name of the database', async () => {
  const { err } = await run('fence show --at postgres://app:app@db:5432/app?sslmode=disable', NOTHING, { folder });
  expect(err).toContain('postgres://db:5432/app cannot be reached: no such app db:5432 /app');
});

it('a long domain is not taken for a key', async () => {
  const domain = 'Tenant42/'.repeat(8) + 'x';
  expect((await run(`get ${domain}`, () => errorWith('INTERNAL', domain))).err).toContain(domain);
});

it('a password in the environment is hidden', async () => {
  const { err } = await run('status', NOTHING, { environment: { FENCEPOST_ENDPOINTS: 'redis://:hunter2@db/0' } });
  expect(err).toContain('"redis://…@db/0" must be');
});

describe('a private key in place of its path is hidden', () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' });
  const body = pem.split('\n').slice(1, -2).join('');
  const encoded = Buffer.from(pem).toString('base64');

  it.each([
    ['quoted', ['status', '--key-file', pem], body],
    ['unquoted', ['release', 'd', '--key-file', ...pem.split(/\s+/)], body],
    ['as a command', [pem], body],
    ['without its header', ['status', '--key-file', body], body],
    ['in base64', ['status', `--key-file=${encoded}`], encoded],
  ])('%s', async (_, words, secret) => {
    let printed = '';
    const print = (text: string): void => {
      printed += text;
    };
    const connect = (): never => expect.unreachable();
    const code = await runProgram(words, { out: print, err: print, colour: false, folder, environment: {}, connect });
    expect(code).toBe(2);
    expect(secret.match(/.{12}/g)?.filter((part) => printed.includes(part))).toEqual([]);
  });
});
