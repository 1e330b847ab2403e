/** A worker's access to one string in DynamoDB, with or without the guard. */
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import { dynamoFence } from '../../../src/guard/dynamodb/index.js';
import { openDynamo } from '../../support/third-party/dynamodb.js';
import type { Connection } from './resource.js';

export const FENCES = 'fences';
export const TEXTS = 'texts';
const KEY = { id: { S: 'text' } };

export function toDynamo(url: string, guarded: boolean): Connection {
  const db = openDynamo(url);
  const fence = dynamoFence(db, { table: FENCES });
  return {
    open: async (lease) => (guarded ? (await outcomeOf(fence.fenced(lease, () => undefined))).status : 'applied'),
    async read() {
      const { Item: item } = await db.getItem({ TableName: TEXTS, Key: KEY, ConsistentRead: true });
      return item?.['text']?.S ?? '';
    },
    async write(lease, value) {
      const put = { TableName: TEXTS, Item: { ...KEY, text: { S: value } } };
      if (guarded) {
        const done = await outcomeOf(
          fence.fenced(lease, (data) => {
            data.write({ Put: put });
          }),
        );
        return done.status;
      }
      await db.putItem(put);
      return 'applied';
    },
  };
}
