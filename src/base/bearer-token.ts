/** The format of a bearer token, which identifies a client. It has nothing to do with a fencing token. */

/** Marks a bearer token, so that secret scanners and our own redaction can find it. */
export const BEARER_TOKEN_PREFIX = 'fpbt_';

/** The prefix and 256 bits in base64url. */
const TOKEN = new RegExp(`^${BEARER_TOKEN_PREFIX}[\\w-]{43}$`);
/** Also matches a token that was cut short or has extra characters. */
const TOKEN_LIKE = new RegExp(`${BEARER_TOKEN_PREFIX}[\\w-]{16,}`, 'g');

/** Whether `value` has the form of the tokens that `fencepost token create` makes. */
export function isBearerToken(value: unknown): value is string {
  return typeof value === 'string' && TOKEN.test(value);
}

/** Returns `text` with every bearer token redacted. */
export function withoutBearerTokens(text: string): string {
  return text.replace(TOKEN_LIKE, `${BEARER_TOKEN_PREFIX}***`);
}
