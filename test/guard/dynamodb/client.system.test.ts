/** Tests the check of the client, and cancellations that DynamoDB Local never sends, with the real AWS client. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { dynamoFence } from '../../../src/guard/dynamodb/index.js';
import { DYNAMODB, type DynamoDB, openBareDynamo, openDynamo } from '../../support/third-party/dynamodb.js';

const LEASE = { domain: 'a', token: 5n, cluster: 'test', incarnation: 'a' };

/** Starts a server that cancels the first `count` transactions for these reasons, and accepts later ones. */
async function cancelling(count: number, codes: readonly string[]) {
  const requests = { count: 0 };
  const cancelled = {
    __type: 'com.amazonaws.dynamodb.v20120810#TransactionCanceledException',
    CancellationReasons: codes.map((code) => ({ Code: code })),
  };
  const server = createServer((request, response) => {
    const isCancelled = ++requests.count <= count;
    request.resume();
    response.writeHead(isCancelled ? 400 : 200, { 'content-type': 'application/x-amz-json-1.0' });
    response.end(JSON.stringify(isCancelled ? cancelled : {}));
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const db = openDynamo(url);
  onTestFinished(() => {
    db.destroy();
    server.close();
  });
  // The fence is already raised, so only the work's transaction is sent.
  const Item = {
    token: { N: String(LEASE.token) },
    issuer: { S: LEASE.cluster },
    incarnation: { S: LEASE.incarnation },
  };
  const fence = dynamoFence(Object.assign(db, { getItem: () => Promise.resolve({ Item }) }), { table: 'fences' });
  const write = () =>
    outcomeOf(
      fence.fenced(LEASE, (data) => {
        data.write({ Put: { TableName: 'stock', Item: { sku: { S: 'a' } } } });
      }),
    );
  return { url, fence, write, requests };
}

describe.skipIf(!DYNAMODB.isHere)(`dynamoFence with the client of ${DYNAMODB.name}`, () => {
  it.each([
    ['ThrottlingError', 'None'],
    ['None', 'ThrottlingError'],
    ['None', 'ProvisionedThroughputExceeded'],
    // The fence was not checked, so the outcome cannot be `missing`.
    ['ProvisionedThroughputExceeded', 'ConditionalCheckFailed'],
  ])('resends a transaction that was cancelled with %s and %s, and then returns retry', async (...codes) => {
    const briefly = await cancelling(2, codes);
    expect([(await briefly.write()).status, briefly.requests.count]).toEqual(['applied', 3]);
    const always = await cancelling(Infinity, codes);
    expect(await always.write()).toMatchObject({ status: 'retry', cause: { name: 'TransactionCanceledException' } });
  });

  it('resends a throttled reset, and then throws', async () => {
    const briefly = await cancelling(2, ['ThrottlingError']);
    await briefly.fence.reset(LEASE);
    expect(briefly.requests.count).toBe(3);
    const always = await cancelling(Infinity, ['ThrottlingError']);
    await expect(always.fence.reset(LEASE)).rejects.toMatchObject({ name: 'TransactionCanceledException' });
  });

  it('rejects another kind of client at once, and says what to pass', async () => {
    const { url, requests } = await cancelling(0, []);
    const method = (): undefined => undefined;
    const documents = { send: method, get: method, transactWrite: method };
    const version2 = { getItem: method, transactWriteItems: method, makeUnauthenticatedRequest: method };
    for (const client of [openBareDynamo(url), documents, version2, undefined]) {
      const create = () => dynamoFence(client as unknown as DynamoDB, { table: 'fences' });
      expect(create).toThrow(TypeError);
      expect(create).toThrow('Pass new DynamoDB(config) from @aws-sdk/client-dynamodb');
    }
    expect(requests.count).toBe(0);
  });
});
