import { balanceOf, db } from '../../../lib/db';
import { type AccountContext, idOf, noAccount } from '../../../lib/http';

export async function GET(_request: Request, context: AccountContext): Promise<Response> {
  const id = await idOf(context);
  const balance = id === undefined ? undefined : await balanceOf(db, id);
  return balance === undefined ? noAccount() : Response.json({ balance });
}
