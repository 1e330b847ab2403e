/** Tests what the outbox rejects without a database. */
import { describe, expect, it } from 'vitest';
import type { FencedLease, FencedTransaction, PostgresPool } from '../../../src/guard/postgres/index.js';
import { enqueue, enqueueStatement, outboxDispatcher, outboxDomain } from '../../../src/guard/postgres/outbox.js';
import { D, lease } from '../lease.js';

describe('validation before any query', () => {
  const unreachable = () => Promise.reject(new Error('the database must not be reached'));
  const pool: PostgresPool = { connect: unreachable, query: unreachable };
  const deliver = () => Promise.resolve();
  it.each([
    [{ queue: 'a b', deliver }, /queue must be segments/],
    [{ queue: 'x'.repeat(201), deliver }, /queue has 201 bytes; at most 200/],
    [{ queue: 'mail', deliver, maxAttempts: 0 }, /maxAttempts must be an integer from 1 to 1000, not 0/],
    [{ queue: 'mail', deliver, maxAttempts: 1, retryForMs: 1 }, /either maxAttempts or retryForMs/],
    [{ queue: 'mail', deliver, concurrency: 1_001 }, /concurrency must be an integer from 1 to 1000, not 1001/],
    [{ queue: 'mail', deliver, workTimeoutMs: 0 }, /workTimeoutMs must be/],
  ])('rejects invalid options %#', (options, message) => {
    expect(() => outboxDispatcher(pool, options)).toThrow(message);
  });
  it('rejects a lease of another domain', async () => {
    const mail = outboxDispatcher(pool, { queue: 'mail', deliver });
    await expect(mail.deliverDue(lease(5))).rejects.toThrow(/must be on outbox\/mail, not on orders\/eu/);
  });
  it.each([{ token: '40 + 2' }, { token: 0n }, { cluster: undefined }])(
    'rejects an invalid lease %#',
    async (wrong) => {
      const mail = outboxDispatcher(pool, { queue: 'mail', deliver });
      const invalid = { ...lease(5), domain: outboxDomain('mail'), ...wrong } as FencedLease;
      await expect(mail.deliverDue(invalid)).rejects.toThrow(/^not a lease/);
      await expect(mail.run(invalid, AbortSignal.timeout(1_000))).rejects.toThrow(/^not a lease/);
    },
  );
  it('rejects a number that JSON would turn into null', () => {
    expect(() => enqueueStatement({ queue: 'pay', domain: D, payload: { sum: NaN } })).toThrow(
      '"sum" of the payload is NaN',
    );
  });
  it('rejects an invalid entry and lists every problem', async () => {
    const wrong = enqueue(undefined as unknown as FencedTransaction, { queue: '', domain: D, payload: undefined });
    await expect(wrong).rejects.toThrow(/queue must not be empty; payload must be JSON/);
  });
});
