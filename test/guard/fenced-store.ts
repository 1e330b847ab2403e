/** The promises of `fenced` that hold in every store. `test/guard/fenced` has those of the SQL servers. */
import { expect } from 'vitest';
import { FenceMovedBackError } from '../../src/guard/core/moved-back.js';
import { isStale } from '../../src/guard/core/sql-errors.js';
import type { FencedLease } from '../../src/guard/core/types.js';
import { lease } from './lease.js';

interface Subject<Tx> {
  readonly guard: {
    fenced(lease: FencedLease, work: (tx: Tx) => unknown): unknown;
    reset?(lease: FencedLease, note: string): unknown;
  };
  /** Sets the fence without the guard's knowledge. */
  readonly lower: (lease: FencedLease) => unknown;
  readonly write: (tx: Tx, value: string) => unknown;
  readonly read: () => unknown;
}

export async function checkFenced<Tx>({ guard, lower, write, read }: Subject<Tx>): Promise<void> {
  const put = async (by: FencedLease, value: string) => await guard.fenced(by, (tx) => write(tx, value));
  await put(lease(5), '1');
  await expect(put(lease(4), '2')).rejects.toSatisfy(isStale);

  const reader = lease(6, { shared: true });
  await expect(put(reader, '3')).rejects.toThrow('the lease is shared');
  expect(await guard.fenced(reader, () => 'value')).toBe('value');
  await expect(put(lease(5), '4')).rejects.toSatisfy(isStale);
  expect(String(await read())).toBe('1');

  await put(lease(7), '5');
  await lower(lease(6));
  await expect(put(lease(7), '6')).rejects.toThrow(FenceMovedBackError);
  expect(String(await read())).toBe('5');
  await put(lease(8), '7');

  if (guard.reset === undefined) return;
  await guard.reset(lease(2), 'a note');
  await put(lease(3), '8');
}
