import { codeOf } from './resource-error.js';

/** The codes with which Node rejects a certificate whose CA it does not know. */
const UNKNOWN_CA = [
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
];

/** Whether a connection failed because no trusted CA has signed the server's certificate. */
export function isUnknownCa(error: unknown): boolean {
  return UNKNOWN_CA.includes(codeOf(error));
}

/** The next step after such an error, for a driver whose address cannot name a file. */
export const EXTRA_CA_ADVICE = '; to trust a private CA, set NODE_EXTRA_CA_CERTS to the file of its certificate';
