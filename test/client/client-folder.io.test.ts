/** `FENCEPOST_CLIENT_DIR` in the library and the command. The conformance suite has the cases that all clients share. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { resolveOptions } from '../../src/client/environment.js';
import { newBearerToken } from '../../src/server/credentials/access/new-token.js';
import { run } from '../cli/kit.js';
import { temporaryFolder } from '../support/cleanup.js';

const { token } = newBearerToken();
let [folder, app] = ['', ''];

beforeEach(async () => {
  folder = temporaryFolder();
  app = join(folder, 'app');
  await run('cert --dir . --client app', undefined, { folder });
  writeFileSync(join(app, 'endpoints'), '\uFEFF127.0.0.1:1\r\n\r\n127.0.0.1:2, 127.0.0.1:3\r\n');
  writeFileSync(join(app, 'token'), token);
});

it('the folder gives every setting', () => {
  expect(resolveOptions({}, { FENCEPOST_CLIENT_DIR: app })).toEqual({
    endpoints: ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'],
    tls: { caFile: join(app, 'ca.pem'), certFile: join(app, 'client.pem'), keyFile: join(app, 'client-key.pem') },
    bearerTokenFile: join(app, 'token'),
  });
});

it('options override the folder, and given endpoints get nothing from it', () => {
  const [own, environment] = [{ tls: {}, bearerToken: token }, { FENCEPOST_CLIENT_DIR: app }];
  expect(resolveOptions(own, environment)).toEqual({ ...own, endpoints: expect.any(Array) as unknown });
  expect(resolveOptions({ endpoints: 'b:1' }, environment)).toEqual({ endpoints: ['b:1'] });
});

it('a command reads the folder, reports all its problems, and needs no file that is overridden', async () => {
  const get = (flags = '', variables = {}) =>
    run(`get a ${flags}`, undefined, { folder, environment: { FENCEPOST_CLIENT_DIR: 'app', ...variables } });
  expect(JSON.stringify((await get()).connects)).toContain('127.0.0.1:3');
  for (const name of ['endpoints', 'client-key.pem']) rmSync(join(app, name));
  writeFileSync(join(app, 'token'), 'bad');
  const { code, err, connects } = await get();
  expect([code, connects]).toEqual([2, []]);
  expect(err).toMatch(
    /run `fencepost deploy sync`.*DIR\/client-key.pem .* cannot be read.*DIR\/token .* must contain/s,
  );
  rmSync(join(app, 'client.pem'));
  expect((await get('--endpoints 127.0.0.1:4', { FENCEPOST_BEARER_TOKEN: token })).connects).toHaveLength(1);
});
