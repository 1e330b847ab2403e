/**
 * What may be said when a resource cannot be opened. After a typing mistake a driver takes a part of the password for the
 * user, the host or the database, and its error and the server's quote that part.
 */
import { codeOf, ResourceError, textOf } from './resource-error.js';

const NAME = String.raw`(?:[\p{L}\p{N}_.$+-]|%(?!3[ABDabd])\p{AHex}{2})*`;
const USER = `${NAME}(?:@${NAME})?(?::[^/?#]*)?@`;
const HOST = String.raw`(?:${NAME}|\[[\p{AHex}:.]+\])(?::\d*)?`;
const PARAMETER = String.raw`(?:password=[^&#]*|\w+=(?!-----)[\w./%:@+-]*)`;
/** A URL in which the password can only be where a password belongs. */
const UNAMBIGUOUS = new RegExp(
  String.raw`^[a-z]+://(?:${USER})?${HOST}(?:/${NAME})?(?:\?${PARAMETER}(?:&${PARAMETER})*)?$`,
  'u',
);

const FORM = 'write it as SCHEME://USER:PASSWORD@HOST:PORT/DATABASE, with special characters as %XX';

/** The error to report for `error`, which opening `address` has thrown. */
export function openFailure(address: string, error: unknown): ResourceError {
  const known = error instanceof ResourceError ? error : undefined;
  // The path of a file has no parts that could be mistaken for each other.
  const quotable = address.startsWith('sqlite:') || UNAMBIGUOUS.test(address);
  if (known !== undefined && (quotable || known.code === 'NO_DRIVER')) return known;
  const code = codeOf(known?.cause ?? error);
  const message = quotable
    ? `--at cannot be used: ${textOf(error)}`
    : `--at cannot be opened${code === '' ? '' : ` (${code})`}. The details are hidden, because the address is ` +
      `ambiguous and they may show its password; ${FORM}`;
  return new ResourceError(known?.code ?? 'NO_CONNECTION', message);
}
