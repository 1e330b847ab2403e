/** Runs the consumer's recipe of docs/guards/queues.md on RabbitMQ, and on a record from the codec of KafkaJS. */
import { readFileSync } from 'node:fs';
import { symlink } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { RABBITMQ_MISSING, startRabbitmq } from '../../support/third-party/rabbitmq.js';
import { blocksIn, UserProject } from '../../support/snippets.js';

const [postgres] = POSTGRES;
const PAGE = readFileSync('docs/guards/queues.md', 'utf8');
const RECIPE = blocksIn(PAGE, 'ts').find((code) => code.includes('function stockMessage(')) ?? '';

const HELPERS = `
const message = (token, qty) => stockMessage({ domain: 'stock/eu', token: 2n ** 60n + token, cluster: 'prod', incarnation: 'a' }, 'a', qty);
const pool = new pg.Pool();
const stock = async () => (await pool.query('select qty from stock')).rows[0].qty;`;

const ON_RABBITMQ = `
import amqp from 'amqplib';
import { EventEmitter, on } from 'node:events';
const connection = await amqp.connect(url);
const producer = await connection.createConfirmChannel();
await producer.assertQueue('dead');
await producer.assertQueue('stock', { deadLetterExchange: '', deadLetterRoutingKey: 'dead' });
const withHeaders = ({ headers, body }, more) => ({ headers: { ...headers, ...more }, body });
const messages = [
  message(5n, 1),
  withHeaders(message(6n, 2), { trace: Buffer.of(255, 0), parent: null }),
  message(5n, 3),
  withHeaders(message(7n, 4), { 'Fencing-Token': 7 }),
  { body: 'no headers' },
];
for (const { headers, body } of messages) producer.sendToQueue('stock', Buffer.from(body), { headers });
await producer.waitForConfirms();

async function consume(queue, count, handle) {
  const channel = await connection.createChannel();
  const events = new EventEmitter();
  const deliveries = on(events, 'delivery');
  await channel.prefetch(1);
  await channel.consume(queue, (delivery) => events.emit('delivery', delivery));
  for (let left = count; left > 0; left--) await handle((await deliveries.next()).value[0], channel);
  await channel.close();
}
async function applied({ properties: { headers }, content, fields }) {
  const result = await apply({ headers, body: content.toString() }).then(({ status }) => status, ({ name }) => name);
  console.log(fields.redelivered ? 'again' : 'first', result, await stock());
  return result === 'applied' || result === 'stale';
}

// The first consumer commits, and ends without an acknowledgement. A second write would undo the change to 9.
await consume('stock', 1, applied);
await pool.query('update stock set qty = 9');
await consume('stock', messages.length, async (delivery, channel) => {
  if (await applied(delivery)) channel.ack(delivery);
  else channel.reject(delivery, false);
});
await consume('dead', 2, (delivery, channel) => {
  console.log('dead', delivery.content.toString());
  channel.ack(delivery);
});`;

const ON_KAFKAJS = `
import Decoder from 'kafkajs/src/protocol/decoder.js';
import decode from 'kafkajs/src/protocol/recordBatch/record/v0/decoder.js';
import encode from 'kafkajs/src/protocol/recordBatch/record/v0/index.js';
const sent = message(1n, 8);
const bytes = new Decoder(encode({ value: sent.body, headers: sent.headers }).buffer).readVarIntBytes();
const { headers, value } = decode(new Decoder(bytes), { firstOffset: '0', firstTimestamp: '0' });
console.log((await apply({ headers, body: value.toString() })).status, await stock());`;

/** Runs the recipe and then `program` on a new database. Returns the lines of the output. */
async function run(program: string): Promise<string[]> {
  if (postgres === undefined) throw new Error('no PostgreSQL is listed');
  await using database = await PostgresServer.start(postgres);
  const pool = database.pool();
  await pool.query(readFileSync('sql/postgres/fencing.sql', 'utf8'));
  await pool.query(`create table stock as select 'a' as sku, 0 as qty; ${blocksIn(PAGE, 'sql').join('')}`);
  await using project = await UserProject.create();
  for (const name of ['amqplib', 'kafkajs', 'pg'])
    await symlink(resolve('test/support/third-party/node_modules', name), join(project.home, 'node_modules', name));
  const code = [RECIPE, HELPERS, program, 'process.exit();']
    .join('\n')
    .replaceAll('pg.Pool()', `pg.Pool(${JSON.stringify(database.connection)})`);
  return (await project.run({ language: 'ts', code })).trim().split('\n');
}

describe.skipIf(postgres?.bin === undefined)("the consumer's recipe", () => {
  it.skipIf(RABBITMQ_MISSING)(
    'applies a redelivery once, drops a stale message and rejects malformed ones',
    async () => {
      await using broker = await startRabbitmq();
      expect(await run(`const url = '${broker.url}';${ON_RABBITMQ}`)).toEqual([
        'first applied 1',
        'again applied 9',
        'first applied 2',
        'first stale 2',
        'first TypeError 2',
        'first TypeError 2',
        'dead {"sku":"a","qty":4}',
        'dead no headers',
      ]);
    },
  );

  it('applies a record of KafkaJS', async () => {
    expect(await run(ON_KAFKAJS)).toEqual(['applied 8']);
  });
});
