/** Takes part in an election through the client, so that these candidates and the library's share one queue. */
import { DEFAULT_TTL_MS } from '../../base/limits.js';
import { type FencepostError, NotGrantedError } from '../../client/errors.js';
import type { Lease } from '../../client/lease/lease.js';
import type { AcquireArgs } from '../acquire-options.js';
import type { Job } from '../run/job.js';
import type { Ending, Session } from '../run/session.js';

/** Runs `job` whenever this process is the leader, until the job ends by itself or by a signal. Returns the exit code. */
export async function leadWith(session: Session, args: AcquireArgs, job: Job): Promise<number> {
  for (;;) {
    const run = await session.prepare(job);
    if (typeof run === 'number') return run;
    const { code, lost } = await leadOnce(session, args, (lease) => {
      session.say(`Elected leader of ${lease.domain} with token ${lease.token}.`);
      return run(lease);
    });
    if (!lost || session.askedToStop) return code;
    session.say('The command has stopped. Campaigning again.');
  }
}

/** Campaigns until this process is elected, calls `lead`, and resigns. A signal ends the campaign. */
export function leadOnce(
  session: Session,
  args: AcquireArgs,
  lead: (lease: Lease) => Promise<Ending>,
): Promise<Ending> {
  const { domain, ttlMs = DEFAULT_TTL_MS, coolDownMs } = args;
  // The client would campaign again by itself after a loss, but each run of a command needs a new watchdog first.
  const elected = new AbortController();
  const signal = AbortSignal.any([session.interrupted, elected.signal]);
  const metadata = Object.fromEntries(args.metadata);
  session.showQueue(domain, signal);
  return new Promise<Ending>((resolve, reject) => {
    session.client
      .elect(domain, { ttlMs, coolDownMs, metadata, signal, onRetry: retryReporter(session) }, async (lease) => {
        elected.abort();
        const ending = await lead(lease);
        // A signal lets the user skip the wait for the release.
        session.onSignal(() => {
          resolve(ending);
        });
        return ending;
      })
      .then((ending) => {
        resolve(ending ?? { code: session.interruptedCode, lost: false });
      }, reject);
  }).finally(() => {
    elected.abort();
  });
}

/** Returns a function that prints why a campaign makes no progress, once for each cause in a row. */
function retryReporter({ say }: Session): (error: FencepostError) => void {
  let last = '';
  return (error) => {
    const cause = error instanceof NotGrantedError ? error.reason : error.code;
    // A candidate's request times out once a day, which is routine.
    if (cause !== last && cause !== 'wait_over') say(`Still campaigning after ${error.code}: ${error.message}`);
    last = cause;
  };
}
