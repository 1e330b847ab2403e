/** Maps any text to a domain. docs/internals/client-protocol.md specifies the mapping, which must never change. */
import { createHash } from 'node:crypto';
import { MAX_SEMAPHORE_NAME_BYTES } from '../base/domain.js';
import { InvalidOptionsError } from './errors.js';

/** All characters but the plain ones, and each slash that would leave a segment empty. */
const ESCAPED = /[^A-Za-z0-9._~:@+/-]|^\/|(?<=\/)\/|\/$/gu;
/** The number of characters that a hashed name keeps, so that prefixes still match it. */
const KEPT = 180;

/**
 * Returns a domain of at most 247 bytes for any text, such as a path or a URL. Different texts get different domains.
 * A domain of up to 247 bytes without `=` stays as it is. Other characters become `=XX` for each UTF-8 byte, and a
 * long name ends in a SHA-256 hash. The text is not normalised. Encode a text only once.
 *
 * Throws {@link InvalidOptionsError} if `text` is not a string, or has a lone surrogate.
 */
export function encodeDomain(text: string): string {
  if (typeof text !== 'string' || !text.isWellFormed())
    throw new InvalidOptionsError('encodeDomain: the text must be a well-formed string.');
  if (text === '') return '=';
  const escaped = text.replace(ESCAPED, (found) =>
    Buffer.from(found).toString('hex').toUpperCase().replace(/../g, '=$&'),
  );
  if (escaped.length <= MAX_SEMAPHORE_NAME_BYTES) return escaped;
  // No escaped text contains `==`, so a hashed name cannot equal one that is not hashed.
  return `${escaped.slice(0, KEPT)}==${createHash('sha256').update(text).digest('hex')}`;
}
