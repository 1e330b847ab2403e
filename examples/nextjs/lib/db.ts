import { eq } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/node-postgres';
import { bigint, integer, pgTable, timestamp } from 'drizzle-orm/pg-core';
import pg from 'pg';

export const account = pgTable('account', {
  id: integer().primaryKey().generatedAlwaysAsIdentity(),
  balance: bigint({ mode: 'number' }).notNull().default(0),
});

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
