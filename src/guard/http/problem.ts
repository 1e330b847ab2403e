/** Converts rejections to and from `application/problem+json` (RFC 9457). */
import { serializable } from '../../base/json.js';
import type { LeaseMalformed, LeaseRequired } from '../core/request-leases.js';
import type { Applied, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

/** Every reason for which a service does not apply a fenced request. */
export type HttpRejection = Stale | Rejected | Missing | Retry | LeaseRequired | LeaseMalformed;

/** The error response for a rejected request. */
export interface HttpProblem {
  /** 400, 404, 409, 412 or 428. */
  readonly status: number;
  readonly headers: Readonly<Record<'Content-Type' | 'Cache-Control', string>>;
  /**
   * The problem document as JSON. Its member `presented` lists the request's leases, and `detail` explains the rejection.
   * Depending on the `type`, it also has `fence`, `required`, `faults` or `attempts`. Tokens are decimal strings.
   */
  readonly body: string;
}

/** The reason for a rejection. It is the suffix of the problem's `type`. */
export type ProblemKind = 'required' | 'malformed' | 'stale' | Rejected['reason'] | 'missing' | 'retry';

const TYPE = 'urn:fencepost:problem:';
const MEDIA_TYPE = 'application/problem+json';

/**
 * The status alone tells a generic client whether to retry. 412 means that the fence rejected the lease, so a retry can
 * never succeed. 409 means a conflict with concurrent operations, so a retry may succeed.
 */
const KINDS: Record<ProblemKind, { readonly status: number; readonly title: string }> = {
  required: { status: 428, title: 'The request needs a lease' },
  malformed: { status: 400, title: 'The fencing headers are malformed' },
  stale: { status: 412, title: 'A higher token was already accepted' },
  issuer: { status: 412, title: 'The fence belongs to another cluster' },
  incarnation: { status: 412, title: 'The token was accepted in another incarnation' },
  jump: { status: 412, title: 'The token is too far above the fence' },
  missing: { status: 404, title: 'The row to change does not exist' },
  retry: { status: 409, title: 'The operation conflicted with concurrent operations' },
};

const REASONS = ['issuer', 'incarnation', 'jump'] as const satisfies readonly Rejected['reason'][];

/** Builds the response for a rejected request that carried these leases. Tokens appear as decimal strings. */
export function problemOf(refusal: HttpRejection, leases: readonly LeaseInput[]): HttpProblem {
  const kind = refusal.status === 'rejected' ? refusal.reason : refusal.status;
  const { status, title } = KINDS[kind];
  const presented = leases.map((lease) => ({ ...lease, token: lease.token.toString() }));
  const document = { type: TYPE + kind, title, status, ...detailsOf(refusal), presented };
  return {
    status,
    headers: { 'Content-Type': MEDIA_TYPE, 'Cache-Control': 'no-store' },
    body: JSON.stringify(document),
  };
}

function detailsOf(refusal: HttpRejection): Readonly<Record<string, unknown>> {
  switch (refusal.status) {
    case 'required':
      return {
        detail:
          `send a lease of ${refusal.domains.join(', ')} in Fencing-Domain, Fencing-Token, Fencing-Cluster and ` +
          'Fencing-Incarnation',
        required: refusal.domains,
      };
    case 'malformed':
      return { detail: refusal.faults.join('; '), faults: refusal.faults };
    case 'stale':
      return {
        detail: `the higher token ${refusal.fence} was already accepted. Stop working under this lease; do not retry.`,
        fence: refusal.fence.toString(),
      };
    case 'rejected':
      return { detail: refusal.message };
    case 'missing':
      return { detail: 'the lease passed the fence, but the row to change does not exist' };
    case 'retry':
      return {
        detail: `aborted ${refusal.attempts} times by conflicts with concurrent operations; try again after a pause`,
        attempts: refusal.attempts,
      };
  }
}

/** A rejection as parsed by the client. */
export type ReceivedRejection =
  | Exclude<Outcome<never>, Applied<never>>
  | { readonly status: 'required'; readonly message: string }
  | { readonly status: 'malformed'; readonly message: string };

/** Parses a response body. Returns undefined unless the body is a complete Fencepost problem document. */
export function parseRejection(mediaType: string | null, body: string): ReceivedRejection | undefined {
  if (!isProblem(mediaType)) return undefined;
  let document: Readonly<Record<string, unknown>>;
  try {
    document = Object(JSON.parse(body)) as Readonly<Record<string, unknown>>;
  } catch {
    return undefined;
  }
  const { type, detail, fence, attempts } = document;
  const message = typeof detail === 'string' ? detail : '';
  const kind = typeof type === 'string' && type.startsWith(TYPE) ? type.slice(TYPE.length) : undefined;
  const reason = REASONS.find((each) => each === kind);
  if (reason !== undefined) return { status: 'rejected', reason, message };
  switch (kind) {
    case 'required':
    case 'malformed':
      return { status: kind, message };
    case 'stale':
      return typeof fence === 'string' && /^[0-9]{1,19}$/.test(fence)
        ? serializable({ status: kind, fence: BigInt(fence) })
        : undefined;
    case 'missing':
      return { status: kind };
    case 'retry':
      return typeof attempts === 'number' ? { status: kind, attempts, cause: message } : undefined;
    case undefined:
    default:
      return undefined;
  }
}

/** Whether the media type is that of a problem document. The client checks this before it reads the body. */
export function isProblem(mediaType: string | null): boolean {
  return mediaType?.split(';')[0]?.trim().toLowerCase() === MEDIA_TYPE;
}
