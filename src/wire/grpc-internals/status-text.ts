/**
 * Reads the details of the statuses that grpc-js makes itself. It reports most failures as UNAVAILABLE, and only its
 * English text tells them apart. Other folders branch on the tags from this file.
 */
import { HANDSHAKE_FAILED } from '../../base/handshake.js';

/** Why grpc-js has failed a call. The first two mean that the call found no connection. */
export type GrpcCause = 'noAddress' | 'noConnection' | 'streamReset';

/** Returns undefined for any other failure. */
export function grpcCauseIn(details: string): GrpcCause | undefined {
  if (details.startsWith('Name resolution failed')) return 'noAddress';
  if (details.startsWith('No connection established')) return 'noConnection';
  if (details.startsWith('Received RST_STREAM')) return 'streamReset';
  return undefined;
}

/** Returns the operating system's error code, such as ECONNREFUSED, which is the useful part of the text. */
export function systemErrorIn(details: string): string | undefined {
  return /\bE[A-Z_]{3,}\b/.exec(details)?.[0];
}

/** A failure between the TCP connect and the first response. */
export interface HandshakeProblem {
  /** `broken` means that the connection ended without a TLS error. */
  readonly cause: 'tls' | 'broken';
  readonly why: string;
}

const LAST_ERROR = /^No connection established\. Last error: (.*?)(?:\. Resolution note:.*)?$/s;
const BROKEN = /Failed to connect|closed before|Protocol error|ECONNRESET|EPIPE/;

/** Returns undefined for any other failure. */
export function handshakeProblemIn(details: string): HandshakeProblem | undefined {
  const lastError = LAST_ERROR.exec(details)?.[1] ?? '';
  const ownTextAt = lastError.indexOf(HANDSHAKE_FAILED);
  if (ownTextAt >= 0) return { cause: 'tls', why: lastError.slice(ownTextAt) };
  // TLS 1.3 verifies the client's certificate after the client has finished, so the client sees an alert or a close.
  if (lastError.includes('alert certificate required'))
    return { cause: 'tls', why: `${HANDSHAKE_FAILED}the node requires a client certificate` };
  if (!BROKEN.test(lastError)) return undefined;
  return {
    cause: 'broken',
    why: 'the connection broke before any response; a node that requires TLS, or rejects this certificate, says so in its log',
  };
}
