import { setTimeout as sleep } from 'node:timers/promises';
import { eq } from 'drizzle-orm';
import { FencepostError } from 'fencepost';
import { account, balanceOf, type Receipt, receipt, receiptOf } from '../../../../lib/db';
import { client, guard } from '../../../../lib/fencepost';
import {
  type AccountContext,
  amountOf,
  badAmount,
  badKey,
  idOf,
  keyOf,
  noAccount,
  problem,
} from '../../../../lib/http';

export async function POST(request: Request, context: AccountContext): Promise<Response> {
  const id = await idOf(context);
  if (id === undefined) return noAccount();
  const amount = await amountOf(request);
  if (amount === undefined) return badAmount();
  const key = keyOf(request);
  if (key === undefined) return badKey();

  try {
    await using lease = await client.acquire(`account/${id}`);
    const { before, earlier } = await guard.fenced(lease, async (tx) => ({
      before: await balanceOf(tx, id),
      earlier: await receiptOf(tx, id, key),
    }));
    if (before === undefined) return noAccount();
    if (earlier !== undefined) return replay(earlier, amount);
    const balance = await review(before, amount);
    await guard.fenced(lease, async (tx) => {
      await tx.update(account).set({ balance }).where(eq(account.id, id));
      await tx.insert(receipt).values({ accountId: id, key, amount, balance });
    });
    return Response.json({ balance });
  } catch (error) {
    // Only the acquire throws such an error, so nothing was written.
    if (!(error instanceof FencepostError && error.retryable)) throw error;
    if (error.code === 'NOT_GRANTED') return problem(409, 'The account is busy.');
    console.warn(error.message);
    return problem(503, 'Try again later.');
  }
}

function replay(earlier: Receipt, amount: number): Response {
  if (earlier.amount !== amount) return problem(422, 'The Idempotency-Key was used with another amount.');
  return Response.json({ balance: earlier.balance });
}

/** Stands for a slow call to another service, and returns the new balance. Each unit takes a millisecond. */
async function review(balance: number, amount: number): Promise<number> {
  await sleep(amount);
  return balance + amount;
}
