/** What the producer and the worker agree on. */

export const QUEUE = 'payments';
export const connection = { url: process.env['REDIS_URL'] ?? 'redis://127.0.0.1:6379' };

export interface Payment {
  /** The producer chooses the id, so a payment keeps it even if it is enqueued twice. */
  readonly id: string;
  readonly account: string;
  readonly amount: number;
}
