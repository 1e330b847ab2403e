import { setTimeout as sleep } from 'node:timers/promises';
import { eq } from 'drizzle-orm';
import { FencepostError } from 'fencepost';
import { account, balanceOf } from '../../../../lib/db';
import { client, guard } from '../../../../lib/fencepost';
import { type AccountContext, amountOf, badAmount, idOf, noAccount, problem } from '../../../../lib/http';

export async function POST(request: Request, context: AccountContext): Promise<Response> {
  const id = await idOf(context);
  if (id === undefined) return noAccount();
  const amount = await amountOf(request);
  if (amount === undefined) return badAmount();

  try {
    await using lease = await client.acquire(`account/${id}`);
    const before = await guard.fenced(lease, (tx) => balanceOf(tx, id));
    if (before === undefined) return noAccount();
    const balance = await review(before, amount);
    await guard.fenced(lease, (tx) => tx.update(account).set({ balance }).where(eq(account.id, id)));
    return Response.json({ balance });
  } catch (error) {
    // Only the acquire throws such an error, so nothing was written.
    if (!(error instanceof FencepostError && error.retryable)) throw error;
    if (error.code === 'NOT_GRANTED') return problem(409, 'The account is busy.');
    console.warn(error.message);
    return problem(503, 'Try again later.');
  }
}

/** Stands for a slow call to another service, and returns the new balance. Each unit takes a millisecond. */
async function review(balance: number, amount: number): Promise<number> {
  await sleep(amount);
  return balance + amount;
}
