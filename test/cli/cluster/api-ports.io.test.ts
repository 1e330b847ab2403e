/** `health` tries the addresses of the HTTP API that the caller was given. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { GetStatusAnswer } from '../../../src/base/api.js';
import { newBearerToken } from '../../../src/server/credentials/access/new-token.js';
import { TEST_CA } from '../../support/certificates.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { type Replies, run } from '../kit.js';

const healthy: Replies = () =>
  ({
    type: 'getStatus',
    node: 'n2',
    leader: 'n2',
    role: 'leader',
    members: [],
    alarms: [],
  }) as unknown as GetStatusAnswer;

async function addresses(): Promise<{ open: string; closed: string }> {
  const [open, closed] = [createServer().listen(0, '127.0.0.1'), createServer().listen(0, '127.0.0.1')];
  await Promise.all([once(open, 'listening'), once(closed, 'listening')]);
  const [openPort, closedPort] = [open, closed].map((server) => (server.address() as AddressInfo).port);
  onTestFinished(() => void open.close());
  await once(closed.close(), 'close');
  return { open: `127.0.0.1:${String(openPort)}`, closed: `127.0.0.1:${String(closedPort)}` };
}

it('warns of the closed port only, and still exits with 0', async () => {
  const { open, closed } = await addresses();
  const environment = { FENCEPOST_API_ENDPOINTS: `${open},${closed}` };
  const { code, out } = await run('health --json', healthy, { environment });
  expect(code).toBe(0);
  expect(JSON.parse(out)).toMatchObject({ healthy: true, warnings: [expect.stringContaining(`API at ${closed},`)] });
});

it("reads the addresses in the client's folder", async () => {
  const { closed } = await addresses();
  const folder = temporaryFolder();
  const files = {
    endpoints: 'a:1\n',
    'api-endpoints': `${closed}\r\n`,
    token: newBearerToken().token,
    'ca.pem': TEST_CA.cert,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const { out } = await run('health', healthy, { environment: { FENCEPOST_CLIENT_DIR: folder } });
  expect(out).toContain(`API at ${closed},`);
});

it('ignores the environment beside --endpoints, but not the flag', async () => {
  const { closed } = await addresses();
  const environment = { FENCEPOST_API_ENDPOINTS: closed };
  expect((await run('health --endpoints a:1', healthy, { environment })).out).not.toContain('warning');
  expect((await run(`health --endpoints a:1 --api-endpoints ${closed}`, healthy)).out).toContain(`API at ${closed},`);
  expect((await run('health --api-endpoints a:0', healthy)).code).toBe(2);
});
