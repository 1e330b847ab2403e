/**
 * Keeps passwords out of the error for a resource that cannot be opened. If the address has a typo, a driver may parse
 * part of the password as the user, host or database. Errors from the driver and the server then quote that part.
 */
import { codeOf, ResourceError, driverMessage } from './resource-error.js';

const NAME = String.raw`(?:[\p{L}\p{N}_.$+-]|%(?!3[ABDabd])\p{AHex}{2})*`;
const USER = `${NAME}(?:@${NAME})?(?::[^/?#]*)?@`;
const HOST = String.raw`(?:${NAME}|\[[\p{AHex}:.]+\])(?::\d*)?`;
const PARAMETER = String.raw`(?:password=[^&#]*|\w+=(?!-----)[\w./%:@+,-]*)`;
/** Matches URLs in which no part of the password can be mistaken for another component. */
const UNAMBIGUOUS = new RegExp(
  String.raw`^[a-z]+://(?:${USER})?${HOST}(?:,${HOST})*(?:/${NAME})?(?:\?${PARAMETER}(?:&${PARAMETER})*)?$`,
  'u',
);

const ADDRESS_HINT = 'write it as SCHEME://USER:PASSWORD@HOST:PORT/DATABASE, with special characters as %XX';

/** Whether a part of the password could be mistaken for another component of the address. */
export function isAmbiguous(address: string): boolean {
  // A file path has no components that a driver could confuse.
  return !address.startsWith('sqlite:') && !UNAMBIGUOUS.test(address);
}

/**
 * Returns the error to report when opening `address` threw `error`. Hides the details if the address is ambiguous.
 * `source` names the flag or variable that gave the address.
 */
export function openFailure(address: string, source: string, error: unknown): ResourceError {
  const known = error instanceof ResourceError ? error : undefined;
  const quotable = !isAmbiguous(address);
  if (known !== undefined && (quotable || known.code === 'NO_DRIVER')) return known;
  const code = codeOf(known?.cause ?? error);
  const message = quotable
    ? `${source} cannot be used: ${driverMessage(error)}`
    : `${source} cannot be opened${code === '' ? '' : ` (${code})`}. The details are hidden, because the address is ` +
      `ambiguous and they may show its password; ${ADDRESS_HINT}`;
  return new ResourceError(known?.code ?? 'NO_CONNECTION', message);
}
