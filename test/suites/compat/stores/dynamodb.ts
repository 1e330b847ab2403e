import { join } from 'node:path';
import type * as guard from 'fencepost/guard/dynamodb';
import { outcomeOf } from '../../../../src/guard/core/fenced.js';
import {
  createTable,
  DYNAMODB,
  DynamoServer,
  openDynamo,
  type TransactWriteItem,
} from '../../../support/third-party/dynamodb.js';
import { readJson, type StoreKind, writeJson } from './store.js';

const FILE = 'tables.json';
const TABLES = ['fences', 'stock'];

/** The items of each table, in DynamoDB's own JSON form. */
type Tables = Record<string, NonNullable<TransactWriteItem['Put']>['Item'][]>;

/** The fixture lists every item of both tables. */
export const dynamodb: StoreKind = {
  name: 'dynamodb',
  missing: DYNAMODB.isHere ? undefined : DYNAMODB.name,
  async start(build) {
    const { dynamoFence } = build.load('fencepost/guard/dynamodb') as typeof guard;
    const server = await DynamoServer.start();
    const db = openDynamo(server.url);
    return {
      async create() {
        for (const table of TABLES) await createTable(db, table, 'domain');
      },
      async save(folder) {
        const tables: Tables = {};
        for (const table of TABLES) {
          tables[table] = (await db.scan({ TableName: table, ConsistentRead: true })).Items ?? [];
        }
        await writeJson(join(folder, FILE), tables);
      },
      async restore(folder) {
        for (const [table, items] of Object.entries((await readJson(join(folder, FILE))) as Tables)) {
          await createTable(db, table, 'domain');
          for (const item of items) await db.putItem({ TableName: table, Item: item });
        }
      },
      guards() {
        const fence = dynamoFence<TransactWriteItem>(db, { table: 'fences' });
        return Promise.resolve([
          {
            layout: 'domain',
            write: (lease, value) =>
              outcomeOf(
                fence.fenced(lease, (data) => {
                  data.write({
                    Put: { TableName: 'stock', Item: { domain: { S: lease.domain }, value: { S: value } } },
                  });
                }),
              ),
            async read(domain) {
              const key = { domain: { S: domain } };
              return (await db.getItem({ TableName: 'stock', Key: key, ConsistentRead: true })).Item?.['value']?.S;
            },
          },
        ]);
      },
      async [Symbol.asyncDispose]() {
        db.destroy();
        await server[Symbol.asyncDispose]();
      },
    };
  },
};
