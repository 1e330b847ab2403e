/** DynamoDB fixtures for the guard's tests. */
import type { ObserverOptions } from '../../../src/guard/core/observer.js';
import { randomUUID } from 'node:crypto';
import { dynamoFence, type DynamoFence } from '../../../src/guard/dynamodb/index.js';
import { createTable, type DynamoDB, openDynamo, type TransactWriteItem } from '../../support/third-party/dynamodb.js';

/** A uniquely named fence table and data table on one server. */
export class FencedTables {
  readonly db: DynamoDB;
  readonly fences: string;
  readonly items: string;

  readonly #name: string;

  private constructor(db: DynamoDB, name: string) {
    this.db = db;
    this.#name = name;
    this.fences = `fences-${name}`;
    this.items = `items-${name}`;
  }

  static async create(url: string): Promise<FencedTables> {
    const tables = new FencedTables(openDynamo(url), randomUUID());
    await createTable(tables.db, tables.fences, 'domain');
    await createTable(tables.db, tables.items, 'domain', 'item');
    return tables;
  }

  /** Returns the same tables on a server that has restarted at `url`. */
  at(url: string): FencedTables {
    return new FencedTables(openDynamo(url), this.#name);
  }

  /** Creates a guard for these tables. A test may pass another client, such as one that injects failures. */
  fence(
    client: Pick<DynamoDB, 'getItem' | 'transactWriteItems'> = this.db,
    options: ObserverOptions = {},
  ): DynamoFence<TransactWriteItem> {
    return dynamoFence(client, { ...options, table: this.fences });
  }

  put(domain: string, item: string, value: string): TransactWriteItem {
    const row = { domain: { S: domain }, item: { S: item }, value: { S: value } };
    return { Put: { TableName: this.items, Item: row } };
  }

  remove(domain: string, item: string): TransactWriteItem {
    return { Delete: { TableName: this.items, Key: { domain: { S: domain }, item: { S: item } } } };
  }

  async read(domain: string, item: string): Promise<string | undefined> {
    const key = { domain: { S: domain }, item: { S: item } };
    return (await this.db.getItem({ TableName: this.items, Key: key, ConsistentRead: true })).Item?.['value']?.S;
  }
}
