/** Decodes a PipelineResponse in its plain form. `read-results.ts` decodes all others, and validates both. */
import { FieldScanner } from '../codec/scanner.js';
import { RESULT_FIELDS } from './pipeline-messages.js';
import type { WireHeader, WireResponse } from './types.js';

/** A PipelineResponse that is not yet validated. */
export interface ScannedResults {
  readonly header: WireHeader;
  readonly results: readonly { readonly id: number; readonly response: WireResponse }[];
}

const NO_PAIRS = Object.freeze({});
const RELEASED: WireResponse = { type: 'release', message: { header: null, released: true, ended: null } };

/**
 * Returns the message if each result is a successful release or a grant without metadata, and otherwise undefined. The
 * header must come last, where a node writes it.
 */
export function scanResults(bytes: Uint8Array): ScannedResults | undefined {
  const scanner = new FieldScanner(bytes);
  const results: ScannedResults['results'][number][] = [];
  for (let outer = scanner.enter(2); outer !== 0; outer = scanner.enter(2)) {
    const id = scanner.uint32(1);
    const acquire = scanner.enter(RESULT_FIELDS.acquire);
    const response = acquire === 0 ? scanRelease(scanner) : scanGrant(scanner, acquire);
    if (response === undefined) return undefined;
    results.push({ id, response });
    scanner.leave(outer);
  }
  const header = scanHeader(scanner);
  return header !== undefined && scanner.complete ? { header, results } : undefined;
}

/** Reads the AcquireResponse for which `enter` returned `outer`. */
function scanGrant(scanner: FieldScanner, outer: number): WireResponse | undefined {
  const requestId = scanner.uniqueString(2);
  const response = scanner.enter(3);
  if (response === 0) return undefined;
  const granted = {
    domain: scanner.string(1),
    token: scanner.uint64(2),
    holder: scanner.string(3),
    metadata: NO_PAIRS,
    ttlMs: scanner.uint32(5),
    grantedAtUnixMs: scanner.uint64(6),
    minHoldMs: scanner.uint32(7),
  };
  scanner.leave(response);
  scanner.leave(outer);
  return { type: 'acquire', message: { header: null, requestId, granted } };
}

function scanRelease(scanner: FieldScanner): WireResponse | undefined {
  const outer = scanner.enter(RESULT_FIELDS.release);
  if (outer === 0 || scanner.uint32(2) !== 1) return undefined;
  scanner.leave(outer);
  return RELEASED;
}

function scanHeader(scanner: FieldScanner): WireHeader | undefined {
  const outer = scanner.enter(1);
  if (outer === 0) return undefined;
  const header = {
    cluster: scanner.string(1),
    incarnation: scanner.string(2),
    revision: scanner.uint64(3),
    nodeId: scanner.string(4),
    leaderId: scanner.string(5),
  };
  scanner.leave(outer);
  return header;
}
