/** Explains why a connection failed between the TCP connect and the first response. Clients and nodes both use it. */

/** The prefix of every message about a failed TLS handshake. */
export const HANDSHAKE_FAILED = 'TLS handshake failed: ';
/** The reason with which a node that has an empty data directory rejects a member. */
export const NOT_JOINED = 'it has not bootstrapped or joined a cluster yet';
const UNTRUSTED = 'its certificate is not from a trusted CA; compare the CA file with its issuer';
const NO_TLS = 'the other end does not use TLS; give certificates to both ends, or to neither';

/** Explanations by Node.js error code. "It" is the other end of the connection. */
const REASONS: Readonly<Record<string, string>> = {
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  CERT_HAS_EXPIRED: 'its certificate, or a CA certificate in its chain, has expired; renew it',
  CERT_NOT_YET_VALID: 'its certificate is not valid yet; compare the clocks',
  INVALID_PURPOSE: 'its certificate has the wrong key usage; a client needs clientAuth, and a server needs serverAuth',
  ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE: 'it presented no certificate, and this port requires one',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'it does not support TLS 1.2 or later',
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
  ERR_SSL_HTTP_REQUEST: NO_TLS,
};

/** An error of a TLS socket. OpenSSL errors have a short `reason`; their `message` is full of source locations. */
export interface TlsError {
  readonly message: string;
  readonly code?: string | undefined;
  readonly reason?: string;
}

/** Explains a handshake error, with the next step where one is known. */
export function handshakeReason({ code, reason, message }: TlsError): string {
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `its certificate does not match the host that was dialled (${reason ?? message}); issue one that names the host`;
  return REASONS[code ?? ''] ?? reason ?? message;
}

/** Creates the error to pass to grpc-js, which keeps only the message. `wire/grpc-internals/status-text.ts` reads it. */
export function handshakeError(error: TlsError): Error {
  return new Error(`${HANDSHAKE_FAILED}${handshakeReason(error)}`);
}

/** The oldest release whose nodes pass the peers' handshake. */
export const OLDEST_PEER = '0.8.0';
