import { codesOf } from '../../base/error-codes.js';

/** The SQLSTATE of a write in a read-only transaction, and MySQL's two error numbers for a read-only server. */
const READ_ONLY_CODES = ['25006', '1290', '1836'];

/**
 * Whether one of the errors says that its connection cannot write. After a switchover, such a connection leads to a
 * standby and stays healthy, so its pool would lend it out for ever. A new connection follows the address to the primary.
 */
export function showsReadOnly(...errors: unknown[]): boolean {
  const codes = codesOf({ errors });
  return READ_ONLY_CODES.some((code) => codes.has(code));
}

/**
 * Like {@link showsReadOnly}, for the first statements of a PostgreSQL transaction. A standby rejects the isolation
 * level `serializable` there as an unsupported feature, before it sees a write.
 */
export function showsStandby(error: unknown): boolean {
  return showsReadOnly(error) || codesOf(error).has('0A000');
}
