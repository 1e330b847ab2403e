import { and, eq } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { bigint, integer, pgTable, primaryKey, text, timestamp } from 'drizzle-orm/pg-core';
import pg from 'pg';

export const account = pgTable('account', {
  id: integer().primaryKey().generatedAlwaysAsIdentity(),
  balance: bigint({ mode: 'number' }).notNull().default(0),
});

/** The result of a deposit, for a retry with the same idempotency key. */
export const receipt = pgTable(
  'receipt',
  {
    accountId: integer('account_id').notNull(),
    key: text().notNull(),
    amount: integer().notNull(),
    balance: bigint({ mode: 'number' }).notNull(),
  },
  (table) => [primaryKey({ columns: [table.accountId, table.key] })],
);

export type Receipt = typeof receipt.$inferSelect;

export const report = pgTable('report', {
  dueAt: timestamp('due_at', { withTimezone: true }).primaryKey(),
  total: bigint({ mode: 'number' }).notNull(),
});

/** The PG… variables name the database. */
export const db = drizzle(new pg.Pool());

/** Returns undefined if there is no such account. `source` is the database or a transaction. */
export async function balanceOf(source: Pick<typeof db, 'select'>, id: number): Promise<number | undefined> {
  const [row] = await source.select().from(account).where(eq(account.id, id));
  return row?.balance;
}

/** Returns undefined if the key is new. */
export async function receiptOf(
  source: Pick<typeof db, 'select'>,
  id: number,
  key: string,
): Promise<Receipt | undefined> {
  const [row] = await source
    .select()
    .from(receipt)
    .where(and(eq(receipt.accountId, id), eq(receipt.key, key)));
  return row;
}
