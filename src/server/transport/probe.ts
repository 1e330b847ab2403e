/** Checks with a plain TCP connect whether a peer's process has exited. The result decides `peerDown`. */
import { connect } from 'node:net';
import { parsePeerAddress } from './address.js';
import { lookUp } from './resolver.js';

/** A probe that has no result after this long counts as `other`. */
export const PROBE_TIMEOUT_MS = 300;

/** A probe in flight. */
export interface Probe {
  /** Cancels the probe. `done` is not called afterwards. */
  cancel(): void;
}

/**
 * Connects to `address` and calls `done` once. The outcome is `refused` only if every resolved address gives
 * ECONNREFUSED. A timeout, a reset, a failed lookup or an accepted connection does not show that the process exited.
 */
export function probe(address: string, done: (outcome: 'refused' | 'other') => void): Probe {
  const socket = connect({
    ...parsePeerAddress(address),
    autoSelectFamily: true,
    lookup: (host, _, callback) => {
      lookUp(host).then(
        (found) => {
          callback(null, found);
        },
        (error: unknown) => {
          callback(error as Error, []);
        },
      );
    },
  });
  let finished = false;
  const finish = (outcome: 'refused' | 'other' | undefined): void => {
    if (finished) return;
    finished = true;
    clearTimeout(timer);
    socket.destroy();
    if (outcome !== undefined) done(outcome);
  };
  const timer = setTimeout(() => {
    finish('other');
  }, PROBE_TIMEOUT_MS);
  socket.on('connect', () => {
    finish('other');
  });
  // The listener stays attached, because destroying a connecting socket may still emit an error.
  socket.on('error', (error) => {
    finish(isRefusal(error) ? 'refused' : 'other');
  });
  return {
    cancel: () => {
      finish(undefined);
    },
  };
}

function isRefusal(error: Error & { code?: string }): boolean {
  // A name with several addresses fails with one error for each.
  if (error instanceof AggregateError)
    return error.errors.length > 0 && error.errors.every((each: unknown) => Error.isError(each) && isRefusal(each));
  return error.code === 'ECONNREFUSED';
}
