import type { ReactNode } from 'react';
import { account, db } from '../lib/db';
import { client } from '../lib/fencepost';

export const dynamic = 'force-dynamic';

/** Lists the accounts, and says which of them are busy. */
export default async function Accounts(): Promise<ReactNode> {
  const accounts = await db.select().from(account).orderBy(account.id);
  const busy = new Set<string>();
  for await (const { domain } of client.list('account/')) busy.add(domain);
  return (
    <ul>
      {accounts.map(({ id, balance }) => (
        <li key={id}>{`Account ${id}: ${balance}${busy.has(`account/${id}`) ? ' (busy)' : ''}`}</li>
      ))}
    </ul>
  );
}
