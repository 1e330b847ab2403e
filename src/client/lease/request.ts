/** The rules of an acquire's request, for both `Client.acquire` and `fencepost acquire`. */
import type { AcquireCall, LeaseView } from '../../base/api.js';
import { nameOf } from '../../base/domain.js';
import type { RequestId } from '../../base/ids.js';
import { type LeaseOptions, withOptions } from '../../base/lease-options.js';
import { MAX_WAIT_MS } from '../../base/limits.js';
import type { Revision } from '../../base/revision.js';
import { ClusterError, type FencepostError, rewrapError, UnexpectedAnswerError } from '../errors.js';

/** What the caller asks for. `waitMs` is the whole wait, and may be infinite. */
type Terms = LeaseOptions & Pick<AcquireCall, 'domain' | 'ttlMs' | 'metadata' | 'coolDownMs' | 'slots' | 'waitMs'>;

/** The fields of an Acquire call that are fixed when its request id is created. */
export interface RequestIdentity {
  readonly requestId: RequestId;
  readonly seenRevision: Revision;
  /** The remaining wait when the id was created, in milliseconds. */
  readonly waitMs: number;
}

/** Returns the call that is repeated until the request is decided. */
export function acquireCall(holder: string, terms: Terms, request: RequestIdentity): AcquireCall {
  const { domain, ttlMs, metadata, coolDownMs, slots } = terms;
  const { requestId, seenRevision } = request;
  const waitMs = Math.min(MAX_WAIT_MS, request.waitMs);
  const call: AcquireCall = withOptions(
    { type: 'acquire', domain, holder, ttlMs, metadata, coolDownMs, slots, requestId, seenRevision, waitMs },
    terms,
  );
  return terms.waitMs === Infinity ? { ...call, waitForever: true } : call;
}

/** Returns the error for a failed read of the seen revision. No acquire was sent, however that read failed. */
export function unsentError(cause: FencepostError): FencepostError {
  return rewrapError(cause, cause.message, { outcome: 'not-done', cause });
}

/** Returns the error for a grant that was withdrawn because of its {@link ignoredOption}. */
export function ignoredOptionError(option: string, lease: LeaseView): FencepostError {
  const text = `${nameOf(lease.domain)}: a node ignored the ${option}, so the grant was withdrawn. Upgrade all members first.`;
  // A replica keeps asking, so that its job starts when the upgrade has ended.
  if (option === 'schedule') return new ClusterError('NODE_BEHIND', text, { outcome: 'not-done' });
  return new UnexpectedAnswerError(text, { outcome: 'not-done' });
}

/** Names the requested option that a grant lacks, if any. A node ignores a field that it does not know. */
export function ignoredOption(asked: LeaseOptions, lease: LeaseView): string | undefined {
  if (asked.schedule !== undefined && lease.run === undefined) return 'schedule';
  if (asked.shared === true && lease.share === undefined) return 'shared mode';
  return (asked.minHoldMs ?? 0) > 0 && (lease.minHoldMs ?? 0) === 0 ? 'minimum hold' : undefined;
}
