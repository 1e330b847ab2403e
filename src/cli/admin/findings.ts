import type { Finding } from './store.js';

/** Returns a finding that the operator should fix. It makes `fence doctor` exit with code 1. */
export function fault(code: string, subject: unknown, message: string): Finding {
  return { code, subject: String(subject), message, weight: 'fault' };
}

/** Returns an informational finding. It does not affect the exit code. */
export function note(code: string, subject: unknown, message: string): Finding {
  return { code, subject: String(subject), message, weight: 'note' };
}

/** The finding for a SQL database without a protected table. */
export const NOTHING_PROTECTED = note(
  'no-protected-tables',
  'database',
  'has no protected table, so a write outside the fence passes in silence: run fencepost fence migrate --protect TABLE=DOMAIN',
);
