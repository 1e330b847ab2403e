/** The access checks of the client port, as a stock client sees them. `test/server/credentials/access` tests whole nodes. */
import { type Client, credentials, Client as GrpcClient, status } from '@grpc/grpc-js';
import { afterEach, expect, it } from 'vitest';
import { withBearer } from '../../../../src/client/rpc/bearer.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import { openPipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import { PLAIN } from '../../../../src/client/rpc/tls.js';
import { newBearerToken } from '../../../../src/server/credentials/access/new-token.js';
import { AccessControl, type AccessControlOptions } from '../../../../src/server/api/access/access-control.js';
import type { Policy } from '../../../../src/core/replica/access/policy.js';
import { METHODS } from '../../../../src/wire/public/messages.js';
import { until } from '../../../support/until.js';
import {
  ANSWERING,
  atEnd,
  CALLS,
  checkHealth,
  clientOf,
  endAll,
  type Script,
  sendBytes,
  sendCall,
  serve,
  SILENT,
} from '../kit.js';
import { acquireOf, releaseOf, StockStream } from '../pipeline/kit.js';
import { curl } from '../stock-client.js';

afterEach(endAll);

const { token, hash } = newBearerToken();
const SECURITY = withBearer(PLAIN, () => token);

function policyOf(holder: readonly string[], name = 'token:app'): Policy {
  return {
    roles: new Map([[name, { operator: false, backup: false, holder, reader: [] }]]),
    tokens: new Map([[hash, { principal: name, expiresAt: Infinity }]]),
    issuers: [],
  };
}

async function serveWithAccessControl(script: Script | undefined, holder: readonly string[]) {
  const denials: unknown[] = [];
  const optionsOf = (policy: Policy): AccessControlOptions => ({
    policy,
    isCurrent: () => true,
    isFinal: () => true,
    jwts: { verify: () => expect.unreachable() },
    encrypted: false,
    denied: (denial) => denials.push(denial),
  });
  const access = new AccessControl(optionsOf(policyOf(holder)));
  const replace = (policy: Policy): void => {
    access.replace(optionsOf(policy));
  };
  return { replace, denials, ...(await serve(script, undefined, undefined, undefined, { access })) };
}

function clientWithToken(address: string): Client {
  const options = { 'grpc.enable_http_proxy': 0, interceptors: SECURITY.interceptors ?? [] };
  const client = new GrpcClient(address, credentials.createInsecure(), options);
  atEnd(() => {
    client.close();
  });
  return client;
}

it('a denial has its gRPC code, and the call does not reach the replica', async () => {
  const { address, events } = await serveWithAccessControl(ANSWERING, ['a/']);
  expect(await sendCall(clientOf(address), CALLS.get)).toMatchObject({ error: { code: status.UNAUTHENTICATED } });
  expect(await new StockStream(address).ended()).toMatchObject({ code: status.UNAUTHENTICATED });
  expect(await sendCall(clientWithToken(address), CALLS.get)).toMatchObject({
    error: { code: status.PERMISSION_DENIED },
  });
  expect(events).toEqual([]);
});

it('a stranger learns nothing from a malformed request or from a node that is starting', async () => {
  const { address } = await serveWithAccessControl(undefined, ['a/']);
  const malformed = (client: Client) => sendBytes(client, METHODS.acquire.path, Uint8Array.of(0xff));
  expect(await malformed(clientOf(address))).toMatchObject({ error: { code: status.UNAUTHENTICATED } });
  expect(await malformed(clientWithToken(address))).toMatchObject({ error: { code: status.INVALID_ARGUMENT } });
  expect(await sendCall(clientOf(address), CALLS.getStatus)).toMatchObject({ error: { code: status.UNAUTHENTICATED } });
});

it('health checks and reflection need no credentials', async () => {
  const { address } = await serveWithAccessControl(ANSWERING, []);
  expect(await checkHealth(clientOf(address), 'fencepost.v1.ClusterService')).toBe('SERVING');
  expect((await curl(address, '', '--list-services')).stdout).toContain('fencepost.v1.LeaseService');
});

it('a node without an access file ignores the token', async () => {
  const { address, events } = await serve(ANSWERING);
  expect(await sendCall(clientWithToken(address), CALLS.forceRelease)).toHaveProperty('response');
  expect(events).toMatchObject([{ principal: { name: 'addr:127.0.0.1', authenticated: false } }]);
});

it('a new policy fails the denied operations of a stream that wait, and lets the others go on', async () => {
  const { address, replace, events, calls } = await serveWithAccessControl(SILENT, ['a/', 'b/']);
  const channel = openPipelineChannel(address, SECURITY);
  atEnd(() => {
    channel.close();
  });
  const replies: Record<string, Reply> = {};
  for (const [name, call] of Object.entries({
    longPoll: acquireOf('a/1', { waitMs: 60_000 }),
    blocked: acquireOf('a/1', { id: 2 }),
    allowed: acquireOf('b/1', { waitMs: 60_000, id: 3 }),
    inFlight: releaseOf('a/2'),
  }))
    channel.send(call, 60_000, (reply) => (replies[name] = reply));
  await until('the operations have started', () => calls.size === 3);
  replace(policyOf(['b/']));
  await until('two results', () => Object.keys(replies).length === 2);
  expect(replies).toMatchObject({
    longPoll: { failure: { reason: 'PERMISSION_DENIED', outcome: 'unknown' } },
    blocked: { failure: { reason: 'PERMISSION_DENIED', outcome: 'not-done' } },
  });
  expect(events.map(({ type }) => type)).toEqual(['call', 'call', 'call', 'cancel']);
  // The token now belongs to another principal, so the streams of the old one end.
  replace(policyOf(['a/', 'b/'], 'token:other'));
  await until('all results', () => Object.keys(replies).length === 4);
  const ended = { failure: { reason: 'UNAUTHENTICATED', outcome: 'unknown' } };
  expect([replies['allowed'], replies['inFlight'], calls.size]).toMatchObject([ended, ended, 0]);
});

it('a new policy ends a unary long poll, and does not check one that has ended', async () => {
  const { address, replace, calls, denials } = await serveWithAccessControl(
    (event, table) => {
      (event.id === 1 ? ANSWERING : SILENT)(event, table);
    },
    ['orders/'],
  );
  const client = clientWithToken(address);
  expect(await sendCall(client, CALLS.acquire)).toHaveProperty('response');
  const open = sendCall(client, CALLS.acquire);
  await until('the long poll', () => calls.size === 1);
  replace(policyOf([]));
  expect(await open).toMatchObject({ error: { code: status.PERMISSION_DENIED } });
  expect([calls.size, denials.length]).toEqual([0, 1]);
});
