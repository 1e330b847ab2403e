/** Warns of a JSON Web Token that will expire under a lease. Only the nodes know the expiry of other tokens. */
import { type BearerOptions, bearerSource, expiryOf } from '../../client/rpc/bearer-source.js';
import { TOKEN_COMMAND } from '../connection/token-command.js';

/** How early the warning comes, in milliseconds. Another program may replace a file, so that warning comes late. */
const FIXED_NOTICE_MS = 86_400_000;
const FILE_NOTICE_MS = 30_000;
const CHECK_MS = 5_000;

/** Calls `say` at most once. Returns a function that ends the checks. */
export function warnOfExpiry(bearer: BearerOptions, say: (text: string) => void): () => void {
  const current = bearerSource(bearer);
  if (current === undefined) return () => undefined;
  const noticeMs = bearer.bearerTokenFile === undefined ? FIXED_NOTICE_MS : FILE_NOTICE_MS;
  const stop = (): void => {
    clearInterval(timer);
  };
  const check = (): void => {
    const expiresAt = expiryOf(current());
    if (expiresAt === undefined || expiresAt - Date.now() > noticeMs) return;
    stop();
    say(
      `The bearer token is valid only until ${new Date(expiresAt).toISOString()}, and cannot renew a lease after that. Use --${TOKEN_COMMAND.flag}, or a token file that is kept fresh.`,
    );
  };
  const timer = setInterval(check, CHECK_MS).unref();
  check();
  return stop;
}
