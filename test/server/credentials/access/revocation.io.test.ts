/** A revocation holds on a node whose access file is outdated, and the node's clients keep working. */
import { expect, it, onTestFinished } from 'vitest';
import type { Call } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import { connect } from '../../../../src/client/index.js';
import { withBearer } from '../../../../src/client/rpc/bearer.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import { PLAIN } from '../../../../src/client/rpc/tls.js';
import { openGrpcChannel } from '../../../../src/client/rpc/unary-channel.js';
import type { NodeConfig } from '../../../../src/server/config/types.js';
import { newBearerToken } from '../../../../src/server/credentials/access/new-token.js';
import { acquireOf } from '../../api/pipeline/kit.js';
import { until } from '../../../support/until.js';
import { type AccessCluster, ADMIN, startCluster } from './kit.js';

const [LEAKED, FRESH] = [newBearerToken(), newBearerToken()];
const app = (hash: string, holder = ['']): object[] => [{ name: 'app', tokenHashes: [hash], holder }];
const LOCAL: Call = { type: 'get', domain: 'a' as Domain, freshness: 'local' };
const THROUGH_LEADER: Call = { ...LOCAL, freshness: 'linearizable' };

let cluster: AccessCluster;

async function start(settings: Partial<NodeConfig> = {}): Promise<AccessCluster> {
  const started = await startCluster(app(LEAKED.hash), app(LEAKED.hash), false, settings);
  cluster = started;
  onTestFinished(() => started.stop());
  return started;
}

/** Makes one attempt at the node with the old file, and returns the reason of its error, or `served`. */
async function ask({ token }: { token: string }, call: Call): Promise<string> {
  const channel = openGrpcChannel(
    cluster.other.address,
    withBearer(PLAIN, () => token),
  );
  onTestFinished(() => {
    channel.close();
  });
  const reply = await new Promise<Reply>((resolve) => channel.send(call, 20_000, resolve));
  return reply.type === 'answer' ? 'served' : reply.type === 'failure' ? reply.failure.reason : reply.type;
}

it('a node that has missed a revocation serves only its status, until it has the new rules', async () => {
  const { leader, follower, other } = await start();
  await other.stop();
  await cluster.change(app(FRESH.hash));
  await Promise.all([leader.stop(), follower.stop()]);
  await other.start();
  await until('the replica', async () => (await ask(LEAKED, { type: 'getStatus' })) === 'served');
  expect([await ask(LEAKED, LOCAL), await ask(FRESH, THROUGH_LEADER)]).toEqual(['NO_LEADER', 'NO_LEADER']);

  await follower.start();
  await until('the new rules', async () => (await ask(FRESH, LOCAL)) === 'served', { everyMs: 100 });
  expect(await ask(FRESH, THROUGH_LEADER)).toBe('served');
  await until('a final denial', async () => (await ask(LEAKED, LOCAL)) !== 'NO_LEADER', { everyMs: 100 });
  for (const call of [LOCAL, THROUGH_LEADER, { type: 'getStatus' } as const])
    expect(await ask(LEAKED, call)).toBe('UNAUTHENTICATED');
});

it('the leader denies what a node with other rules has forwarded, and ends its waits', async () => {
  // At this version, the other node keeps its rules for as long as the test needs.
  const { leader } = await start({ maxClusterVersion: 8 });
  await using admin = connect({ endpoints: [leader.address], bearerToken: ADMIN.token });
  await admin.acquire('a');
  const waited = ask(LEAKED, acquireOf('a', { waitMs: 600_000 }));
  await until('the waiter', async () => (await admin.get('a')).waiters.length === 1);
  await leader.load(app(LEAKED.hash, ['b/']));
  expect(await waited).toBe('PERMISSION_DENIED');
  expect(leader.lines).toContainEqual(expect.objectContaining({ message: 'access denied', from: 'node:n3' }));
  await leader.load(app(FRESH.hash));
  expect(await ask(LEAKED, THROUGH_LEADER)).toBe('NODE_BEHIND');
});

it('a leader with another file fetches rules of the largest size', async () => {
  const { leader, follower, other } = await start();
  const holder = Array.from({ length: 100 }, (_, at) => `${'a'.repeat(190)}${at}/`);
  const principals = Array.from({ length: 155 }, (_, at) => ({ subject: `CN=${at}`, holder }));
  await Promise.all([follower.load(principals), other.load(principals)]);
  await until('the adoption', () => [leader, follower, other].every(({ enforced }) => enforced === other.offered));
  expect(await ask(LEAKED, THROUGH_LEADER)).toBe('UNAUTHENTICATED');
});
