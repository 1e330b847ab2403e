import type { FencepostError } from '../errors.js';

const REPEAT_MS = 60_000;

/** Reports an error after which the wait for `domain` continues. */
export type WarnOfWait = (domain: string, error: FencepostError) => void;

/** Limits the warnings of one client to one a minute, because an outage hits all of its waits at once. */
export function waitWarnings(clocks: { monotonicMs(): number }, warn: (text: string) => void): WarnOfWait {
  let warnedAtMs = -Infinity;
  return (domain, error) => {
    const nowMs = clocks.monotonicMs();
    if (nowMs - warnedAtMs < REPEAT_MS) return;
    warnedAtMs = nowMs;
    warn(`Still waiting for ${domain}: ${error.message}`);
  };
}
