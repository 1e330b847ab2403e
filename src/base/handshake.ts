/** Why a connection failed between TCP and its first answer, in words for people; for clients and members alike. */

/** How the text of every failed handshake begins. */
export const HANDSHAKE_FAILED = 'TLS handshake failed: ';
const UNTRUSTED = 'its certificate is of no authority that is trusted here; compare the CA file with its issuer';
const NO_TLS = 'the other end speaks no TLS; give certificates to both ends, or to neither';

/** By the code that Node.js gives the error. "Its" is the other end. */
const REASONS: Readonly<Record<string, string>> = {
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  CERT_HAS_EXPIRED: 'its certificate, or that of an authority above it, has expired; renew it',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet; compare the clocks',
  INVALID_PURPOSE: 'its certificate is not for this use; who connects needs clientAuth, who listens serverAuth',
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'it showed no certificate, and this port demands one',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'it speaks nothing as new as TLS 1.2',
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
  ERR_SSL_HTTP_REQUEST: NO_TLS,
};

/** An error of a TLS socket. Those of OpenSSL have a `reason`, and a message that is full of its source lines. */
export interface TlsError {
  readonly message: string;
  readonly code?: string | undefined;
  readonly reason?: string;
}

/** What the error of a handshake means, and the next step where one is known. */
export function handshakeReason({ code, reason, message }: TlsError): string {
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `its certificate is not for the host that was dialled (${reason ?? message}); issue one that names it`;
  return REASONS[code ?? ''] ?? reason ?? message;
}

/** The error to hand to grpc-js, which keeps nothing but its text: {@link handshakeFaultIn} finds it again. */
export function handshakeError(error: TlsError): Error {
  return new Error(`${HANDSHAKE_FAILED}${handshakeReason(error)}`);
}

/** The fault of a handshake in the details of a gRPC status; undefined when they tell of something else. */
export function handshakeFaultIn(details: string): string | undefined {
  const last = /^No connection established\. Last error: (.*?)(?:\. Resolution note:.*)?$/s.exec(details)?.[1] ?? '';
  if (last.includes(HANDSHAKE_FAILED)) return last.slice(last.indexOf(HANDSHAKE_FAILED));
  // In TLS 1.3 the caller's certificate is judged after the caller has finished: it hears an alert, or just the end.
  if (last.includes('alert certificate required')) return `${HANDSHAKE_FAILED}the node demands a client certificate`;
  return /Failed to connect|closed before|Protocol error|ECONNRESET|EPIPE/.test(last)
    ? 'the connection broke before any answer; a node that demands TLS, or refuses this certificate, says so in its log'
    : undefined;
}
