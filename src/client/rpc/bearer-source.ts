/** Validates and reads a client's bearer token. No message quotes a token. */
import { readFileSync } from 'node:fs';
import { isLoopback, parseAddress } from '../../base/address.js';
import { BEARER_TOKEN_PREFIX, isBearerToken, withoutBearerTokens } from '../../base/bearer-token.js';
import { errorMessage } from '../../base/error-message.js';
import { BEARER_REREAD_MS } from '../../base/protocol-times.js';

/** Returns a new bearer token. `signal` aborts when the client closes, or gives up on this run after 30 s or more. */
export type BearerTokenCallback = (signal: AbortSignal) => string | Promise<string>;

/** The bearer token with which a client identifies itself to nodes that have an access file. Give at most one. */
export interface BearerOptions {
  /**
   * A token from `fencepost token create`, or a JSON Web Token. It needs `tls`, unless every endpoint is a loopback
   * address. Leases belong to the token's principal, even if the client also has a certificate. White space around the
   * token is ignored. Default: none.
   */
  readonly bearerToken?: string | undefined;
  /**
   * The path of a file that contains such a token. The client notices a new token within a second, so it can be rotated
   * while the program runs. While the file is invalid, the client keeps using the last valid token. Default: none.
   */
  readonly bearerTokenFile?: string | undefined;
  /**
   * Fetches such a token for the first call, again after about half of the token's lifetime, and after a denial. All
   * calls share one run. While the callback fails, the client keeps using the last token until it expires. Default: none.
   */
  readonly bearerTokenCallback?: BearerTokenCallback | undefined;
}

/** What a token is, for error messages. */
export const A_TOKEN = `a token from \`fencepost token create\`, which starts with ${BEARER_TOKEN_PREFIX}, or a JSON Web Token`;

/** Returns the options that name a token or its source. */
export function givenBearers(options: BearerOptions): (keyof BearerOptions)[] {
  return (['bearerToken', 'bearerTokenFile', 'bearerTokenCallback'] as const).filter(
    (each) => options[each] !== undefined,
  );
}

/**
 * Returns all current problems with `options`. `plaintext` lists the endpoints that are dialled without TLS, and
 * `nameOf` gives the name of each option in the messages.
 */
export function bearerProblems(
  options: BearerOptions,
  plaintext: readonly unknown[],
  nameOf: (option: keyof BearerOptions) => string = (option) => option,
): string[] {
  const { bearerToken, bearerTokenFile, bearerTokenCallback } = options;
  const [first, second] = givenBearers(options);
  if (first === undefined) return [];
  const problems = second === undefined ? [] : [`give either ${nameOf(first)} or ${nameOf(second)}, not both`];
  if (bearerTokenCallback !== undefined && typeof bearerTokenCallback !== 'function')
    problems.push(`${nameOf('bearerTokenCallback')} must be a function that returns a token`);
  if (bearerToken !== undefined && tokenIn(bearerToken) === undefined)
    problems.push(`${nameOf('bearerToken')} must be ${A_TOKEN}`);
  const read = bearerTokenFile === undefined ? '' : readToken(bearerTokenFile);
  if (typeof read !== 'string') problems.push(`${nameOf('bearerTokenFile')} ${read.problem}`);
  const remote = plaintext.filter(isRemote);
  if (remote.length > 0)
    problems.push(`a bearer token is sent only over TLS or loopback: enable TLS to reach ${remote.join(', ')}`);
  return problems;
}

/** Gives the current token. With `reread`, it reads the token's file even if it has just done so. */
export type BearerSource = (reread?: boolean) => string;

/** Returns a function that gives the current token, or undefined if `options` has none. See {@link bearerProblems}. */
export function bearerSource({ bearerToken, bearerTokenFile }: BearerOptions): BearerSource | undefined {
  if (bearerTokenFile === undefined) {
    const fixed = tokenIn(bearerToken);
    return fixed === undefined ? undefined : () => fixed;
  }
  let token = '';
  let readAt = -Infinity;
  const current = (reread = false): string => {
    const now = performance.now();
    if (!reread && now - readAt < BEARER_REREAD_MS) return token;
    readAt = now;
    const read = readToken(bearerTokenFile);
    if (typeof read === 'string') token = read;
    return token;
  };
  // The file is valid now, and may no longer be at the first call.
  current();
  return current;
}

function readToken(path: unknown): string | { readonly problem: string } {
  if (typeof path !== 'string' || withoutBearerTokens(path) !== path)
    return { problem: 'must be the path of a file, not the token itself' };
  try {
    return tokenIn(readFileSync(path, 'utf8')) ?? { problem: `(${path}) must contain only ${A_TOKEN}` };
  } catch (error) {
    return { problem: `(${path}) cannot be read: ${errorMessage(error)}` };
  }
}

/** A token file ends with a newline, which also reaches a variable that is filled from that file. */
export function tokenIn(value: unknown): string | undefined {
  const token = typeof value === 'string' ? value.trim() : undefined;
  return isBearerToken(token) ? token : undefined;
}

/** Returns the unverified expiry of a JSON Web Token in Unix milliseconds, or undefined if `token` shows none. */
export function expiryOf(token: string): number | undefined {
  try {
    const { exp } = JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()) as { exp?: unknown };
    return typeof exp === 'number' && exp >= 0 ? Math.floor(exp) * 1_000 : undefined;
  } catch {
    return undefined;
  }
}

/** A malformed endpoint is reported elsewhere. */
function isRemote(endpoint: unknown): endpoint is string {
  const address = typeof endpoint === 'string' ? parseAddress(endpoint) : undefined;
  return address !== undefined && !isLoopback(address);
}
