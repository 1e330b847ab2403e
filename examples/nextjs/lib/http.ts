const MAX_ID = 2 ** 31 - 1;
const MAX_AMOUNT = 60_000;
const VALID_KEY = /^[\w-]{1,64}$/;

export const problem = (status: number, detail: string): Response => Response.json({ detail }, { status });
export const noAccount = (): Response => problem(404, 'There is no such account.');
export const badAmount = (): Response => problem(422, `The amount must be an integer from 1 to ${MAX_AMOUNT}.`);
export const badKey = (): Response =>
  problem(422, 'The Idempotency-Key must have 1 to 64 letters, digits, hyphens or underscores.');

/** The second argument of a route below `/accounts/[id]`. */
export interface AccountContext {
  readonly params: Promise<{ id: string }>;
}

/** Returns undefined for an invalid id. */
export async function idOf({ params }: AccountContext): Promise<number | undefined> {
  return integerUpTo(MAX_ID, Number((await params).id));
}

/** Returns undefined for an invalid body. */
export async function amountOf(request: Request): Promise<number | undefined> {
  const body = (await request.json().catch(() => null)) as { amount?: unknown } | null;
  return integerUpTo(MAX_AMOUNT, body?.amount);
}

/** Returns undefined for a missing or invalid idempotency key. */
export function keyOf(request: Request): string | undefined {
  const key = request.headers.get('idempotency-key') ?? '';
  return VALID_KEY.test(key) ? key : undefined;
}

function integerUpTo(most: number, value: unknown): number | undefined {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= most ? value : undefined;
}
