import { expect, it } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { startTestServer } from '../../../src/testing/index.js';
import { execute } from '../../support/processes/child.js';
import { ROOT } from '../../support/processes/package.js';

it('a lifeline keeps no process alive, and the test server replaces a dead holder', async () => {
  await using server = await startTestServer();
  // The timer fails a process that lives until its unused lifeline closes. The last lease is acquired at the exit.
  const program = `
    import { connect } from 'fencepost';
    const client = connect({ endpoints: '${server.endpoints.join()}' });
    await client.withLease('a', { crashGraceMs: 1_000 }, () => {});
    setTimeout(() => process.exit(1), 25_000).unref();
    process.once('beforeExit', () => client.acquire('a', { ttlMs: 300_000, crashGraceMs: 1_000 }).then(() => process.exit(0)));`;
  await execute(process.execPath, ['--input-type=module', '--eval', program], { cwd: ROOT });
  await using client = connect({ endpoints: server.endpoints });
  expect(await client.tryAcquire('a')).toBeUndefined();
  await client.acquire('a', { waitMs: 60_000, crashGraceMs: 1_000 });
});
