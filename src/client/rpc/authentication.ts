/** Combines a client's TLS files and bearer token. */
import { systemRuntime } from '../runtime.js';
import type { OpenedWatch, OpenStream } from '../watch/channel.js';
import { type BearerOptions, bearerSource } from './bearer-source.js';
import { withBearer } from './bearer.js';
import { CONNECT_MS } from './connection.js';
import type { TlsOptions } from './tls-files.js';
import { type Security, securityOf } from './tls.js';
import { TokenCallback } from './token-callback.js';

/** The credentials of one client. */
export class Authentication {
  readonly security: Security;
  /** Undefined unless the tokens come from a callback. */
  readonly tokens: TokenCallback | undefined;

  /** `warn` gets the first of a series of failures of the callback. */
  constructor(tls: TlsOptions | undefined, bearer: BearerOptions, warn: (text: string) => void) {
    const tokens = bearer.bearerTokenCallback && new TokenCallback(bearer.bearerTokenCallback, systemRuntime(), warn);
    this.tokens = tokens;
    this.security = tokens
      ? withBearer(securityOf(tls), () => tokens.token, tokens.replace.bind(tokens))
      : withBearer(securityOf(tls), bearerSource(bearer));
  }
}

/** Holds a watch or a lifeline back while the callback has no token for it. */
export function streamsAfterToken<C, M>(tokens: TokenCallback, open: OpenStream<C, M>): OpenStream<C, M> {
  return (endpoint, call, listener, closed) => {
    if (tokens.poll()) return open(endpoint, call, listener, closed);
    let watch: OpenedWatch | undefined;
    const cancel = tokens.wait(CONNECT_MS, (why) => {
      if (why === undefined) watch = open(endpoint, call, listener, closed);
      else listener.end({ type: 'noResponse', reached: false, why });
    });
    return {
      pause: () => watch?.pause(),
      resume: () => watch?.resume(),
      close() {
        cancel();
        watch?.close();
      },
    };
  };
}
