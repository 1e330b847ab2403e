/** The format of a bearer token, which identifies a client. It has nothing to do with a fencing token. */

/** Marks a bearer token, so that secret scanners and our own redaction can find it. */
export const BEARER_TOKEN_PREFIX = 'fpbt_';

/** The prefix and 256 bits in base64url. */
const TOKEN = new RegExp(`^${BEARER_TOKEN_PREFIX}[\\w-]{43}$`);
/** Also matches a token that was cut short or has extra characters. */
const TOKEN_LIKE = new RegExp(`${BEARER_TOKEN_PREFIX}[\\w-]{16,}`, 'g');
/** The header and the claims of a JSON Web Token. Each is a JSON object in base64url, and so starts with `ey` or `ew`. */
const JWT_START = String.raw`e[wy][\w-]{16,}\.e[wy][\w-]{16,}`;
const JWT = new RegExp(String.raw`^${JWT_START}\.[\w-]*$`);
const JWT_LIKE = new RegExp(String.raw`(?<![\w-])${JWT_START}(\.[\w-]*)?`, 'g');

/** Whether `text` has the form of a JSON Web Token that is not encrypted. */
export function isJwt(text: string): boolean {
  return JWT.test(text);
}

/** Whether `value` has the form of a JSON Web Token, or of the tokens that `fencepost token create` makes. */
export function isBearerToken(value: unknown): value is string {
  return typeof value === 'string' && (TOKEN.test(value) || isJwt(value));
}

/** Returns `text` with every bearer token redacted. */
export function withoutBearerTokens(text: string): string {
  return text.replace(JWT_LIKE, 'eyJ***').replace(TOKEN_LIKE, `${BEARER_TOKEN_PREFIX}***`);
}
