/** The common parts of the loops that read leases. */
import { type Api, ApiError, isDenial } from '../api/client.js';
import type { Freshness } from '../api/types.js';

/** The pause between two reads of the same data. */
export const REFRESH_MS = 1_000;
/** The access file may change, but every denial is audited, so a rejected read is repeated only rarely. */
const REJECTED_RETRY_MS = 30_000;

/** The calls that a loop needs, and the consistency that it should ask for. */
export interface Source {
  readonly api: Pick<Api, 'list' | 'get' | 'semaphores'>;
  readonly freshness: () => Freshness;
}

/** Why a read failed. */
export interface Problem {
  /** `denied` and `invalid` concern the request, so earlier data must not be shown for it. */
  readonly kind: 'denied' | 'invalid' | 'unavailable';
  readonly message: string;
  readonly retryMs: number;
}

/** Classifies the error of a read. */
export function problemOf(error: unknown): Problem {
  if (!(error instanceof ApiError))
    return { kind: 'unavailable', message: 'the node did not respond', retryMs: REFRESH_MS };
  const { code, message } = error;
  if (code === 'invalid_argument') return { kind: 'invalid', message, retryMs: REJECTED_RETRY_MS };
  return isDenial(error)
    ? { kind: 'denied', message, retryMs: REJECTED_RETRY_MS }
    : { kind: 'unavailable', message, retryMs: REFRESH_MS };
}
