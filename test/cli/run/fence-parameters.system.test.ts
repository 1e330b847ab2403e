/** Tests that every command reads the address of a PostgreSQL database in the same way. */
import { once } from 'node:events';
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { issue } from '../../../src/cli/cert/authority.js';
import { filesIn, SERVER, TEST_CA, writeCertificateFiles } from '../../support/certificates.js';
import { FOLDER } from '../fence/support.js';
import { run } from '../kit.js';

const SSL_REQUEST_BYTES = 8;
const CLEARTEXT_PASSWORD_REQUEST = Buffer.from('R\0\0\0\x08\0\0\0\x03');

/** Runs a command against a server without TLS that asks for the password in clear, and then hangs up. */
async function attempt(command: string, query: string) {
  let received = '';
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.on('data', (data) => {
      received += data.toString();
      if (data.includes('hunter2')) socket.destroy();
      else socket.write(data.length === SSL_REQUEST_BYTES ? 'N' : CLEARTEXT_PASSWORD_REQUEST);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const address = `postgres://app:hunter2@127.0.0.1:${(server.address() as AddressInfo).port}/shop?${query}`;
  const { code, err } = await run(command.replace('ADDRESS', address), undefined, { folder: FOLDER });
  expect([code === 0, err.includes('hunter2')]).toEqual([false, false]);
  return { err, hasSentPassword: received.includes('hunter2') };
}

describe.for([
  'fence doctor --at ADDRESS',
  'outbox status --at ADDRESS',
  'outbox run mail --post http://127.0.0.1 --endpoints 127.0.0.1:1 --at ADDRESS',
  'run a --endpoints 127.0.0.1:1 --fence ADDRESS -- true',
])('%s', (command) => {
  it.for([
    ['channel_binding=require', 'channel_binding=require demands'],
    ['require_auth=scram-sha-256', 'require_auth excludes'],
    ['ssl_mode=verify-full', 'unknown parameter, "ssl_mode"'],
    ['sslmode=verify-ful', 'must be one of'],
    ['service=shop', 'its service, or PGSERVICE, is not supported'],
    ['hostaddr=127.0.0.1', 'its hostaddr, or PGHOSTADDR, is not supported'],
    ['password=a&hunter2=b', 'unknown parameter'],
  ] as const)('sends no password with ?%s', async ([query, reason]) => {
    expect(await attempt(command, query)).toEqual({
      err: expect.stringContaining(reason) as string,
      hasSentPassword: false,
    });
  });
});

it('sends no password beside a key that other users can read', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'fencepost-key-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const { certFile, keyFile } = writeCertificateFiles(await issue(TEST_CA, SERVER), TEST_CA.cert, filesIn(folder));
  await chmod(keyFile, 0o644);
  expect(await attempt('fence doctor --at ADDRESS', `sslcert=${certFile}&sslkey=${keyFile}`)).toEqual({
    err: expect.stringContaining('chmod 600') as string,
    hasSentPassword: false,
  });
});

it('accepts the parameters of libpq, node-postgres and Prisma', async () => {
  const query = 'channel_binding=prefer&keepalives_idle=5&statement_timeout=5000&schema=public&pgbouncer=true';
  expect((await attempt('fence doctor --at ADDRESS', query)).hasSentPassword).toBe(true);
});
