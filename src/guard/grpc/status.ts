/** Converts rejections to and from a gRPC status with `google.rpc.ErrorInfo`. */
import { Metadata, status } from '@grpc/grpc-js';
import { isError } from '../../base/is-error.js';
import { brandError } from '../../base/error-brand.js';
import { serializable } from '../../base/json.js';
import { decode, encode } from '../../wire/codec/message.js';
import { ErrorInfo, Status } from '../../wire/generated/google.js';
import { SharedLeaseError } from '../core/fenced.js';
import type { LeaseMalformed, LeaseRequired } from '../core/request-leases.js';
import type { LeaseInput, Missing, Rejected, Retry, Stale } from '../core/types.js';
import type { IncomingMetadata } from './metadata.js';

/** Every reason for which a service does not apply a fenced call. */
export type GrpcRefusal = Stale | Rejected | Missing | Retry | LeaseRequired | LeaseMalformed;

/** The error with which a grpc-js handler ends a call that was rejected or that the guard did not apply. */
export class GrpcRefusalError extends Error {
  static {
    brandError(this, 'GrpcRefusalError');
  }

  /** Always `GrpcRefusalError`. */
  override readonly name = 'GrpcRefusalError';
  /** The gRPC status code: INVALID_ARGUMENT, FAILED_PRECONDITION, NOT_FOUND or ABORTED. */
  readonly code: number;
  /** The status message that the client receives. */
  readonly details: string;
  /**
   * The trailers. `grpc-status-details-bin` contains a `google.rpc.ErrorInfo` with the reason and the domain `fencepost`. For a
   * rejected lease, its metadata has the call's domains under `domain` and their tokens under `presented`, separated by commas.
   */
  readonly metadata: Metadata;

  constructor(code: number, details: string, metadata: Metadata) {
    super(details);
    this.code = code;
    this.details = details;
    this.metadata = metadata;
  }
}

type Kind = Exclude<GrpcRefusal['status'], 'rejected'> | Rejected['reason'];

/** UNAVAILABLE is never used, because clients and proxies retry it automatically. ABORTED tells the caller to retry. */
const KINDS: Record<Kind, { readonly code: number; readonly reason: string }> = {
  required: { code: status.INVALID_ARGUMENT, reason: 'FENCING_LEASE_REQUIRED' },
  malformed: { code: status.INVALID_ARGUMENT, reason: 'FENCING_METADATA_MALFORMED' },
  stale: { code: status.FAILED_PRECONDITION, reason: 'STALE_FENCING_TOKEN' },
  issuer: { code: status.FAILED_PRECONDITION, reason: 'FENCE_OF_ANOTHER_ISSUER' },
  incarnation: { code: status.FAILED_PRECONDITION, reason: 'TOKEN_OF_ANOTHER_INCARNATION' },
  jump: { code: status.FAILED_PRECONDITION, reason: 'FENCING_TOKEN_JUMP' },
  missing: { code: status.NOT_FOUND, reason: 'FENCED_ROW_MISSING' },
  retry: { code: status.ABORTED, reason: 'FENCED_OPERATION_GIVEN_UP' },
};

const REASONS = ['issuer', 'incarnation', 'jump'] as const satisfies readonly Rejected['reason'][];

const DETAILS = 'grpc-status-details-bin';
/** `ErrorInfo.domain`. */
const DOMAIN = 'fencepost';
const ERROR_INFO = 'type.googleapis.com/google.rpc.ErrorInfo';

/** Builds the error for a rejected call that carried these leases. Tokens appear as decimal strings. */
export function refusalError(refusal: GrpcRefusal, leases: readonly LeaseInput[]): GrpcRefusalError {
  const { code, reason } = KINDS[refusal.status === 'rejected' ? refusal.reason : refusal.status];
  const message = messageOf(refusal);
  const infoMetadata: Record<string, string> = {
    domain: leases.map(({ domain }) => domain).join(','),
    presented: leases.map(({ token }) => token.toString()).join(','),
    ...(refusal.status === 'stale' ? { fence: refusal.fence.toString() } : {}),
    ...(refusal.status === 'required' ? { required: refusal.domains.join(',') } : {}),
    ...(refusal.status === 'retry' ? { attempts: refusal.attempts.toString() } : {}),
  };
  return statusError(code, reason, message, infoMetadata);
}

/**
 * Returns the error with which a streaming handler ends its call after `error` was thrown. A write under a shared lease
 * becomes FAILED_PRECONDITION, and any other error stays as it is. Unary handlers need not call this.
 */
export function callErrorOf(error: unknown): Error {
  if (error instanceof SharedLeaseError)
    return statusError(status.FAILED_PRECONDITION, 'FENCING_LEASE_SHARED', error.message, {});
  return isError(error) ? error : new Error(String(error));
}

function statusError(
  code: number,
  reason: string,
  message: string,
  infoMetadata: Readonly<Record<string, string>>,
): GrpcRefusalError {
  const value = encode(ErrorInfo, { reason, domain: DOMAIN, metadata: Object.entries(infoMetadata) });
  const metadata = new Metadata();
  metadata.set(DETAILS, encode(Status, { code, message, details: [{ typeUrl: ERROR_INFO, value }] }));
  return new GrpcRefusalError(code, message, metadata);
}

function messageOf(refusal: GrpcRefusal): string {
  switch (refusal.status) {
    case 'required':
      return (
        `send a lease of ${refusal.domains.join(', ')} in the metadata fencing-domain, fencing-token, fencing-cluster and ` +
        'fencing-incarnation'
      );
    case 'malformed':
      return refusal.faults.join('; ');
    case 'stale':
      return `the higher token ${refusal.fence} was already accepted. Stop working under this lease; do not retry`;
    case 'rejected':
      return refusal.message;
    case 'missing':
      return 'the lease passed the fence, but the row to change does not exist';
    case 'retry':
      return `aborted ${refusal.attempts} times by conflicts with concurrent operations; call again after a pause`;
  }
}

/** The part of a grpc-js client error that {@link outcomeFrom} reads. */
export interface GrpcError {
  /** The status message. */
  readonly details: string;
  /** Trailing metadata. */
  readonly metadata: IncomingMetadata;
}

/**
 * Extracts the guard's outcome from the error of a call. Returns undefined if the error contains no outcome: the call
 * failed for another reason, or its lease was absent or malformed.
 */
export function outcomeFrom(error: GrpcError): Stale | Rejected | Missing | Retry | undefined {
  const info = decodeErrorInfo(error.metadata.get(DETAILS)[0]);
  if (info?.domain !== DOMAIN) return undefined;
  const { details: message } = error;
  const { fence = '', attempts = '' } = Object.fromEntries(info.metadata);
  const rejected = REASONS.find((each) => KINDS[each].reason === info.reason);
  if (rejected !== undefined) return { status: 'rejected', reason: rejected, message };
  switch (info.reason) {
    case KINDS.stale.reason:
      return /^[0-9]{1,19}$/.test(fence) ? serializable<Stale>({ status: 'stale', fence: BigInt(fence) }) : undefined;
    case KINDS.missing.reason:
      return { status: 'missing' };
    case KINDS.retry.reason:
      return /^[0-9]{1,9}$/.test(attempts)
        ? { status: 'retry', attempts: Number(attempts), cause: message }
        : undefined;
    default:
      return undefined;
  }
}

function decodeErrorInfo(bytes: string | Uint8Array | undefined): ErrorInfo | undefined {
  if (!(bytes instanceof Uint8Array)) return undefined;
  try {
    const any = decode(Status, bytes).details.find(({ typeUrl }) => typeUrl === ERROR_INFO);
    return any && decode(ErrorInfo, any.value);
  } catch {
    return undefined;
  }
}
