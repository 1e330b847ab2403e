import { isUnknownCa } from '../../admin/certificate-error.js';
import { codeOf, driverMessage } from '../../admin/resource-error.js';

/** Returns the next step to append to the error of a connection, or an empty string if TLS is not its cause. */
export function tlsAdvice(error: unknown): string {
  if (isUnknownCa(error)) return '; to trust a private CA, add sslrootcert=CA_FILE to the address';
  // The SQLSTATE is the same for every line that pg_hba.conf lacks.
  const mayDemandTls = codeOf(error) === '28000' && /no encryption|SSL off/.test(driverMessage(error));
  return mayDemandTls
    ? '; if the server demands TLS, add sslmode=verify-full to the address, and sslrootcert=CA_FILE for a private CA'
    : '';
}
