/** Decodes a PipelineRequest in its plain form. `read-operations.ts` decodes all others, and reports errors. */
import { MAX_RENEW_LEASES } from '../../base/limits.js';
import { FieldScanner } from '../codec/scanner.js';
import { MAX_MESSAGE_OPERATIONS, OPERATION_FIELDS, type PipelineCall } from './pipeline-messages.js';
import type { WireLeaseRef, WireRequest } from './types.js';

/** An Acquire, Renew, Release or Withdraw request. */
export type PipelineRequest = Extract<WireRequest, { readonly type: PipelineCall['type'] }>;

/** An operation that is not yet validated. */
export interface PipelineOperation {
  readonly id: number;
  /** 0 when the client set none. */
  readonly timeoutMs: number;
  /** Undefined if the operation sets no request, several requests, or a kind that this version does not know. */
  readonly request: PipelineRequest | undefined;
  /** Set when the request was not decoded because it has too many elements. */
  readonly problem?: string;
}

const NO_PAIRS = Object.freeze({});

/** Returns the operations if all are renewals, releases, or acquires without metadata, and otherwise undefined. */
export function scanOperations(bytes: Uint8Array): PipelineOperation[] | undefined {
  const scanner = new FieldScanner(bytes);
  const operations: PipelineOperation[] = [];
  for (let outer = scanner.enter(1); outer !== 0; outer = scanner.enter(1)) {
    const id = scanner.uint32(1);
    const timeoutMs = scanner.uint32(2);
    const request = scanAcquire(scanner) ?? scanRelease(scanner) ?? scanRenew(scanner);
    if (request === undefined || operations.length === MAX_MESSAGE_OPERATIONS) return undefined;
    operations.push({ id, timeoutMs, request });
    scanner.leave(outer);
  }
  return scanner.complete ? operations : undefined;
}

function scanAcquire(scanner: FieldScanner): PipelineRequest | undefined {
  const outer = scanner.enter(OPERATION_FIELDS.acquire);
  if (outer === 0) return undefined;
  const message = {
    domain: scanner.string(1),
    requestId: scanner.uniqueString(2),
    holder: scanner.string(3),
    ttlMs: scanner.uint32(4),
    waitMs: scanner.uint32(5),
    metadata: NO_PAIRS,
    coolDownMs: scanner.uint32(7),
    slots: scanner.uint32(8),
    seenRevision: scanner.uint64(9),
    minHoldMs: scanner.uint32(10),
  };
  scanner.leave(outer);
  return { type: 'acquire', message };
}

function scanRelease(scanner: FieldScanner): PipelineRequest | undefined {
  const outer = scanner.enter(OPERATION_FIELDS.release);
  if (outer === 0) return undefined;
  const lease = scanLease(scanner) ?? null;
  scanner.leave(outer);
  return { type: 'release', message: { lease } };
}

function scanRenew(scanner: FieldScanner): PipelineRequest | undefined {
  const outer = scanner.enter(OPERATION_FIELDS.renew);
  if (outer === 0) return undefined;
  const leases: WireLeaseRef[] = [];
  for (let lease = scanLease(scanner); lease !== undefined; lease = scanLease(scanner)) {
    // The general decoder limits what a flood of empty or surplus elements can allocate.
    if (lease.domain === '' || leases.length === MAX_RENEW_LEASES) return undefined;
    leases.push(lease);
  }
  scanner.leave(outer);
  return { type: 'renew', message: { leases } };
}

/** Reads the next LeaseRef. It is field 1 of both a ReleaseRequest and a RenewRequest. */
function scanLease(scanner: FieldScanner): WireLeaseRef | undefined {
  const outer = scanner.enter(1);
  if (outer === 0) return undefined;
  const lease = { domain: scanner.string(1), token: scanner.uint64(2) };
  scanner.leave(outer);
  return lease;
}
