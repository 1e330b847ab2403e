/** Runs the conformance kit on DynamoDB Local, through the real client. */
import { afterAll, beforeAll, describe } from 'vitest';
import type { Between, GuardedStore, GuardSubject } from '../../../src/guard/conformance/index.js';
import type { DynamoFence, FencedLease, FencedWrites } from '../../../src/guard/dynamodb/index.js';
import {
  DYNAMODB,
  type DynamoDB,
  DynamoServer,
  openDynamo,
  type TransactWriteItem,
} from '../../support/third-party/dynamodb.js';
import { OBSERVED, observed } from '../outcomes.js';
import { builtModule, killMidOperation } from '../killed.js';
import { describeConformance } from '../suite.js';
import { FencedTables } from './tables.js';

/** A round takes about twenty requests and DynamoDB Local is slow, so only CI runs all of the kit's rounds. */
const OPTIONS = process.env['CI'] === 'true' ? {} : { rounds: 200 };

async function create(server: DynamoServer): Promise<GuardedStore> {
  const tables = await FencedTables.create(server.url);
  const guardOn = (client: Parameters<FencedTables['fence']>[0]) => tables.fence(client, OBSERVED);
  let { db } = tables;
  let fence = guardOn(db);
  type Work = (data: FencedWrites<TransactWriteItem>) => Promise<void>;
  const put =
    (leases: readonly FencedLease[], item: string, value: string, between?: Between): Work =>
    async (data) => {
      await between?.();
      for (const { domain } of leases) data.write(tables.put(domain, item, value));
    };
  /** Returns a guard whose transactions are applied but whose responses are lost. */
  const losing = (): DynamoFence<TransactWriteItem> => {
    const transactWriteItems = async (input: Parameters<DynamoDB['transactWriteItems']>[0]): Promise<never> => {
      await db.transactWriteItems(input);
      throw Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
    };
    return guardOn({ getItem: db.getItem.bind(db), transactWriteItems });
  };
  return {
    open: (lease) => observed(() => fence.fenced(lease, () => undefined)),
    write: (lease, item, value, between) => observed(() => fence.fenced(lease, put([lease], item, value, between))),
    read: (domain, item) => tables.read(domain, item),
    close() {
      db.destroy();
      return Promise.resolve();
    },
    remove: (lease, item) =>
      observed(() =>
        fence.fenced(lease, (data) => {
          data.write(tables.remove(lease.domain, item));
        }),
      ),
    writeAll: (leases, item, value) => observed(() => fence.fenced(leases, put(leases, item, value))),
    async writeAndCrash(lease, item, value) {
      const script = `
        import { writeSync } from 'node:fs';
        import { createRequire } from 'node:module';
        import { resolve } from 'node:path';
        import { dynamoFence } from '${builtModule('guard/dynamodb/index.js')}';
        const [endpoint, table, lease, write] = process.argv.slice(1);
        const { DynamoDB } = createRequire(resolve('test/support/third-party/package.json'))('@aws-sdk/client-dynamodb');
        const client = new DynamoDB({ endpoint, region: 'local', credentials: { accessKeyId: 'a', secretAccessKey: 'a' } });
        const { token, ...rest } = JSON.parse(lease);
        await dynamoFence(client, { table }).fenced({ ...rest, token: BigInt(token) }, (data) => {
          data.write(JSON.parse(write));
          writeSync(1, 'checked');
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
        });`;
      const text = JSON.stringify({ ...lease, token: lease.token.toString() });
      const write = JSON.stringify(tables.put(lease.domain, item, value));
      await killMidOperation(script, server.url, tables.fences, text, write);
    },
    // The fence is raised first, so that the lost response is that of the write.
    async writeLosingResponse(lease, item, value) {
      await fence.fenced(lease, () => undefined);
      return observed(() => losing().fenced(lease, put([lease], item, value)));
    },
    restart() {
      db.destroy();
      db = openDynamo(server.url);
      fence = guardOn(db);
      return Promise.resolve();
    },
    maxJump: 631_152_000_000_000n,
    reset: (lease) => fence.reset(lease),
    async allowIssuer(domain, cluster) {
      await fence.allowIssuer(domain, cluster);
    },
  };
}

describe.skipIf(!DYNAMODB.isHere)(DYNAMODB.name, () => {
  let server: DynamoServer;
  beforeAll(async () => {
    server = await DynamoServer.start();
  }, 120_000);
  afterAll(() => server[Symbol.asyncDispose]());
  const subject: GuardSubject = {
    name: 'DynamoDB',
    create: () => create(server),
    skips: {
      'passage of time': 'TTL is a per-table setting, and the fence table has none',
      'write without a lease': 'a table cannot require a condition, so any writer can bypass the guard',
    },
  };
  describeConformance(subject, OPTIONS);
});
