/**
 * The subjects of `guards.js` that have no multi-request transactions. Each writer has its own domain, because writers
 * of one domain contend for its fence. DynamoDB Local and MinIO show only the number of requests and their local
 * work. They say nothing about the latency or the price of the real services.
 */
import { runnerImport } from 'vite';
import { dynamoFence } from '../../dist/guard/dynamodb/index.js';
import { s3Fence } from '../../dist/guard/s3/index.js';

/** @typedef {import('../../dist/guard/dynamodb/index.js').FencedLease} FencedLease */
/** @typedef {import('./guards.js').Opened} Opened */

/**
 * @param {FencedLease} lease
 * @returns {Promise<Opened>}
 */
export async function openDynamo(lease) {
  /** @type {{ module: any }} */
  const { module } = await runnerImport('./test/support/third-party/dynamodb.ts');
  const server = await module.DynamoServer.start();
  const db = module.openDynamo(server.url);
  await module.createTable(db, 'fences', 'domain');
  await module.createTable(db, 'account', 'id');
  const fence = dynamoFence(db, { table: 'fences' });
  const add = (/** @type {number} */ id) => ({
    TableName: 'account',
    Key: { id: { S: String(id) } },
    UpdateExpression: 'ADD balance :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
  });
  /** @type {import('./guards.js').Ways} */
  const ways = {
    'plain update': (id) => db.updateItem(add(id)),
    'plain update in a transaction': (id) => db.transactWriteItems({ TransactItems: [{ Update: add(id) }] }),
    'fenced update': (id) =>
      fence.fenced({ ...lease, domain: `bench/${id}` }, (data) => {
        data.write({ Update: add(id) });
      }),
  };
  const bases = { 'cost against plain': 'plain update', 'against a transaction': 'plain update in a transaction' };
  return {
    subjects: [{ name: 'DynamoDB Local', ways, bases }],
    async close() {
      db.destroy();
      await server[Symbol.asyncDispose]();
    },
  };
}

/**
 * @param {FencedLease} lease
 * @returns {Promise<Opened>}
 */
export async function openS3(lease) {
  /** @type {{ module: any }} */
  const { module } = await runnerImport('./test/support/third-party/s3.ts');
  const store = await module.MINIO.start();
  const { config, bucket, prefix } = store.place();
  const s3 = module.openS3(config);
  const fence = s3Fence(s3, { bucket, prefix });
  const body = JSON.stringify({ balance: 1 });
  /** @type {import('./guards.js').Ways} */
  const ways = {
    'plain put': (id) => s3.putObject({ Bucket: bucket, Key: `${prefix}plain/${id}`, Body: body }),
    'fenced put': (id) => fence.fenced({ ...lease, domain: `bench/${id}` }, (data) => data.put('account', body)),
  };
  return {
    subjects: [{ name: 'S3 (MinIO)', ways, bases: { 'cost against plain': 'plain put' } }],
    async close() {
      s3.destroy();
      await store[Symbol.asyncDispose]();
    },
  };
}
