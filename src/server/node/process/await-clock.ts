/**
 * A host without a clock battery boots in the past, where its certificates are not valid yet. Supervisors do not restart
 * a node after a usage error, so the node waits for the time service instead.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { UsageError } from '../../config/usage-error.js';
import { endsWithTime } from '../../credentials/tls/material.js';
import type { Log } from '../../log/log.js';

const RETRY_MS = 1_000;
const ATTEMPTS_PER_LOG_LINE = 60;

/** Calls `load` again for as long as it throws only because certificates are not valid yet. */
export async function awaitClock<T>(log: Log, load: () => T): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return load();
    } catch (error) {
      if (!(error instanceof UsageError) || !error.problems.every(endsWithTime)) throw error;
      if (attempt % ATTEMPTS_PER_LOG_LINE === 0)
        log.warn('waiting until the certificates are valid; set the clock of this host, or replace them', {
          problems: error.problems.join('; '),
        });
    }
    await sleep(RETRY_MS);
  }
}
