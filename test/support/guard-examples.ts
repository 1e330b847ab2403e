/** The setup and expected output of each code block in the README and in the pages under `docs/guards`. */

/** A server or driver that a block needs besides Node. */
export type Need = 'dynamodb' | 'mariadb' | 'postgres' | 'redis' | 's3' | 'sqlite';

/** How to run one code block. */
export interface ExampleSetup {
  /** A string that occurs in this block and no other. */
  readonly block: string;
  /** The code that runs before the block. */
  readonly given: string;
  /** The code that runs after the block. The program's output must match `prints`. */
  readonly show: string;
  readonly prints: RegExp;
  readonly needs?: Need;
}

/** Helpers for a gRPC service and its client that need no proto file. */
const GRPC = `interface Stock { region: string; qty: number }
const encode = (value: object) => Buffer.from(JSON.stringify(value));
const decode = (bytes: Buffer) => JSON.parse(bytes.toString());
const method = (name: string, stream: boolean) => ({
  path: '/orders.Stock/' + name, requestStream: stream, responseStream: stream,
  requestSerialize: encode, requestDeserialize: decode, responseSerialize: encode, responseDeserialize: decode,
});
const server = new Server();
async function listening(service: ServiceDefinition) {
  const plain = ServerCredentials.createInsecure();
  await new Promise((resolve) => { server.bindAsync('127.0.0.1:PORT', plain, resolve); });
  return new (makeClientConstructor(service, 'Stock'))('127.0.0.1:PORT', credentials.createInsecure());
}
import { credentials, makeClientConstructor, Server, ServerCredentials } from '@grpc/grpc-js';
import type { ServiceDefinition } from '@grpc/grpc-js';\n`;
const SKU = "const sku = 'a';\n";

/** One entry for each block. The blocks run in this order, because they share tables and fences. */
export const EXAMPLE_SETUPS: readonly ExampleSetup[] = [
  {
    block: "from 'fencepost/guard/leveldb'",
    given: '',
    show: "console.log(await db.get('stock'));",
    prints: /^-1$/,
  },
  {
    block: "from 'fencepost/guard/sqlite'",
    given: `${SKU}new Database('orders.db').exec("create table stock (sku text, qty int); insert into stock values ('a', 10)");\n`,
    show: "console.log(db.prepare('select qty from stock').get().qty);",
    prints: /^9$/,
    needs: 'sqlite',
  },
  {
    block: 'memoryFence({}, { observer })',
    given: '',
    show: 'for (const token of [2n, 1n, 1n]) await guard.fenced({ ...lease, token }, () => {}).catch(() => {});\nconsole.log([...counts].join(" "));',
    prints: /^applied,1 stale,2$/,
  },
  {
    block: 'memoryFence(seats',
    given: "const seats = new Map([['row/7', 3]]);\n",
    show: "console.log(seats.get('row/7'));",
    prints: /^2$/,
  },
  { block: 'await createFenceFile(', given: '', show: '', prints: /^$/ },
  {
    block: 'durableMemoryFence(valve',
    given: 'const valve = { turnTo: (percent: number) => console.log(percent) };\n',
    show: `const restarted = await durableMemoryFence(valve, fenceFile('state/valve.fences'));
await restarted.fenced({ ...lease, token: 1n }, () => {}).catch((error) => console.log(error.outcome.status));`,
    prints: /^40\nstale$/,
  },
  {
    block: "'select qty from stock where sku = $1",
    given: SKU,
    show: "console.log((await new pg.Pool().query('select qty from stock')).rows[0].qty);",
    prints: /^9$/,
    needs: 'postgres',
  },
  {
    block: 'update seats set buyer',
    given: `import pg from 'pg';
import { postgresFence } from 'fencepost/guard/postgres';
const pool = new pg.Pool();
const guard = postgresFence(pool);
await pool.query('create table seats as select 7 as id, null as buyer; create table carts as select 7 as seat');\n`,
    show: "console.log(sold?.rowCount, (await pool.query('select from carts')).rowCount);",
    prints: /^1 0$/,
    needs: 'postgres',
  },
  {
    block: 'postgresRows(pool',
    given: "import pg from 'pg';\nconst pool = new pg.Pool();\n",
    show: "console.log((await pool.query('select balance from account')).rows[0].balance);",
    prints: /^75$/,
    needs: 'postgres',
  },
  {
    block: 'mysqlFence(mysql.createPool(',
    given: SKU,
    show: "console.log(JSON.stringify((await mysql.createPool({ database: 'app' }).query('select qty from stock'))[0]));",
    prints: /^\[\{"qty":9\}\]$/,
    needs: 'mariadb',
  },
  {
    block: 'mysqlRows(pool',
    given: "import mysql from 'mysql2/promise';\nconst pool = mysql.createPool({ database: 'app' });\n",
    show: "console.log(JSON.stringify((await pool.query('select balance from account'))[0]));",
    prints: /^\[\{"balance":75\}\]$/,
    needs: 'mariadb',
  },
  {
    block: 'redisFence(redis)',
    given: "await new Redis({ maxRetriesPerRequest: 0 }).set('{orders/eu}:stock', 10);\n",
    show: "console.log(await redis.get(key), (await redis.lrange('{orders/eu}:log', 0, -1)).join());",
    prints: /^9 took one$/,
    needs: 'redis',
  },
  {
    block: 'redisClusterFence(cluster)',
    given: '',
    show: "console.log(await cluster.get('{orders/eu}:orders'));",
    prints: /^1$/,
    needs: 'redis',
  },
  {
    block: 's3Fence(new S3(',
    given: `const before = s3Fence(new S3({}), { bucket: 'shop', prefix: 'orders/' });
await before.fenced(lease, async (data) => {
  await data.put('stock.json', '{"qty":10}');
});\n`,
    show: "console.log(new TextDecoder().decode(await guard.read(lease.domain, 'stock.json')));",
    prints: /^\{"qty":9\}$/,
    needs: 's3',
  },
  {
    block: 'guard.readStream(',
    given: `import { readFileSync, writeFileSync } from 'node:fs';
import { S3 } from '@aws-sdk/client-s3';
import { s3Fence } from 'fencepost/guard/s3';
const guard = s3Fence(new S3({}), { bucket: 'shop', prefix: 'orders/' });
writeFileSync('orders.csv', '7,paid');\n`,
    show: "console.log(readFileSync('copy.csv', 'utf8'));",
    prints: /^7,paid$/,
    needs: 's3',
  },
  {
    block: 'dynamoFence(db',
    given: SKU,
    show: "console.log((await db.getItem({ TableName: 'stock', Key: { sku: { S: sku } } })).Item?.qty?.N);",
    prints: /^9$/,
    needs: 'dynamodb',
  },
  {
    block: 'expressFencing<',
    given: `const app = express().use(express.json());
const pool = new pg.Pool();
import pg from 'pg';
import { fencedFetch } from 'fencepost/guard/http';
import { postgresFence } from 'fencepost/guard/postgres';\n`,
    show: `await new Promise<void>((resolve) => { app.listen(Number('PORT'), () => { resolve(); }); });
const put = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: '{"qty":4}' };
const done = await fencedFetch(lease)('http://127.0.0.1:PORT/orders/eu', put);
console.log(done.status, (await pool.query('select qty from stock')).rows[0].qty);`,
    prints: /^applied 4$/,
    needs: 'postgres',
  },
  {
    // To the client, this stub looks like the service of the previous block.
    block: "send('http://stock/orders/eu/tenure'",
    given: `const headers = { 'content-type': 'application/json' };
const service = createServer((request, response) => {
  console.log(request.method, request.headers['fencing-token']);
  response.setHeader('fencing-outcome', 'applied').end('[{"qty":10}]');
});
await new Promise<void>((resolve) => { service.listen(Number('PORT'), resolve); });
import { createServer } from 'node:http';\n`,
    show: 'console.log(done.status);',
    prints: /^POST "1796000000000040"\nPUT "1796000000000040"\napplied$/,
  },
  {
    block: 'await fencing.admit(request, response)',
    given: `const fencing = nodeFencing({ domains: () => 'orders/eu', guard: memoryFence({}) });
const [request, response] = await new Promise<[IncomingMessage, ServerResponse]>((resolve) => {
  const server = createServer((...both) => { resolve(both); });
  server.listen(Number('PORT'), () => { void fencedFetch(lease)('http://127.0.0.1:PORT/'); });
});
import { createServer } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { fencedFetch, nodeFencing } from 'fencepost/guard/http';
import { memoryFence } from 'fencepost/guard/memory';\n`,
    show: 'console.log(leases.map(({ domain, token }) => `${domain} ${token}`).join());',
    prints: /^orders\/eu 1796000000000040$/,
  },
  {
    block: 'grpcFencing<ServerUnaryCall',
    given: `${GRPC}const pool = new pg.Pool();
const stockService = { begin: method('begin', false), put: method('put', false) };
import pg from 'pg';
import { fencedCall } from 'fencepost/guard/grpc';
import { postgresFence } from 'fencepost/guard/postgres';\n`,
    show: `const stub = await listening(stockService);
const stale = { ...lease, token: 1n };
for (const each of [stale, lease]) {
  const done = await fencedCall<Stock>(each, (metadata, end) => stub.put({ region: 'eu', qty: 3 }, metadata, end));
  console.log(done.status, (await pool.query('select qty from stock')).rows[0].qty);
}`,
    prints: /^stale 4\napplied 3$/,
    needs: 'postgres',
  },
  {
    block: 'stub.begin({ region }',
    given: `${GRPC}const service = { begin: method('begin', false), put: method('put', false) };
const guard = memoryFence({ region: 'eu', qty: 10 });
const { unary } = grpcFencing<ServerUnaryCall<Stock, Stock>>({ domains: () => 'orders/eu' });
server.addService(service, {
  begin: unary((_, leases) => outcomeOf(guard.fenced(leases, (act) => act((stock) => stock)))),
  put: unary(({ request }, leases) => outcomeOf(guard.fenced(leases, (act) => act((stock) => Object.assign(stock, request))))),
});
const stub = await listening(service);
import type { ServerUnaryCall } from '@grpc/grpc-js';
import { grpcFencing, outcomeOf } from 'fencepost/guard/grpc';
import { memoryFence } from 'fencepost/guard/memory';\n`,
    show: 'console.log(JSON.stringify(put));',
    prints: /^\{"status":"applied","value":\{"region":"eu","qty":9\}\}$/,
  },
  {
    block: 'call.iterator(',
    given: `${GRPC}const countService = { count: method('count', true) };
const guard = postgresFence(new pg.Pool());
import pg from 'pg';
import { fencingMetadata } from 'fencepost/guard/grpc';
import { postgresFence } from 'fencepost/guard/postgres';\n`,
    show: `const metadata = fencingMetadata(lease);
metadata.set('region', 'eu');
const stub = await listening(countService);
const counting = stub.count(metadata);
counting.write({ region: 'eu', qty: 8 });
counting.end();
for await (const { qty } of counting) console.log(qty);
console.log((await new pg.Pool().query('select qty from stock')).rows[0].qty);`,
    prints: /^8\n8$/,
    needs: 'postgres',
  },
  {
    block: "'XADD'",
    given: '',
    show: `await guard.fenced({ ...lease, token: BigInt(lease.token) + 1n }, []);
const late = await append('late', '{}').catch((error) => error.outcome);
const entries = await new Redis({}).xrange('{orders/eu}:events', '-', '+');
console.log(late.status, entries.map(([, fields]) => fields[1]).join());`,
    prints: /^stale order-7-paid$/,
    needs: 'redis',
  },
  {
    // The consumer gets a duplicate, a valid message that was overtaken, and a lease of another domain.
    block: 'function stockMessage(',
    given: '',
    show: `const message = (token: bigint, qty: number, domain = 'stock/eu') => stockMessage({ ...lease, domain, token }, 'a', qty);
const first = message(5n, 1);
for (const each of [first, message(5n, 2), first, message(6n, 4), message(5n, 3), message(7n, 5, 'other')]) {
  const result = await apply(each).then(({ status }) => status, ({ name }) => name);
  console.log(result, (await new pg.Pool().query('select qty from stock')).rows[0].qty);
}`,
    prints: /^applied 1\napplied 2\napplied 2\napplied 4\nstale 4\nTypeError 4$/,
    needs: 'postgres',
  },
  {
    block: 'await enqueue(',
    given: 'const id = 7;\n',
    show: "console.log((await new pg.Pool().query('select payload from fencing.outbox')).rows[0].payload.text);",
    prints: /^order 7 is on its way$/,
    needs: 'postgres',
  },
  {
    // The dispatcher runs as long as it leads, so the test exits once it has sent the enqueued mail.
    block: 'outboxDispatcher(',
    given: `const mailServer = 'MAIL';
const send = fetch;
globalThis.fetch = async (...args) => {
  const answer = await send(...args);
  console.log(answer.status);
  setImmediate(() => process.exit());
  return answer;
};\n`,
    show: '',
    prints: /^200$/,
    needs: 'postgres',
  },
  {
    block: 'createServer(async',
    given: "const port = Number('PORT');\n",
    show: `const body = JSON.stringify({ text: 'one mail' });
for (let at = 0; at < 2; at++) await fetch('http://127.0.0.1:PORT', { method: 'POST', headers: { 'webhook-id': 'x', 'idempotency-key': 'x' }, body });`,
    prints: /^one mail$/,
  },
  {
    // The README's example takes one from the stock. That of earlier releases paid the order that the outbox shipped.
    block: "update stock set qty = qty - 1 where sku = 'a'",
    given: '',
    show: "console.log((await new pg.Pool().query('select status || qty as both from orders, stock')).rows[0].both);",
    prints: /^(?:(?:3 left\n)?shipped3|applied\npaid\d+)$/,
    needs: 'postgres',
  },
  {
    block: 'Promise<GuardedStore>',
    given: "import { checkConformance } from 'fencepost/guard/conformance';\n",
    // The example has none of the store's optional members.
    show: `const results = await checkConformance({ name: 'example', create }, { rounds: 20, otherIssuers: true });
      for (const { status, reason } of results) if (!reason?.includes('the store has no')) console.log(reason ?? status);`,
    prints: /^(passed\n?){17}$/,
  },
  // This block has no output to check. The tests of the conformance kit run the same code.
  { block: 'conformanceCases(subject', given: '', show: '', prints: /^never$/ },
];
