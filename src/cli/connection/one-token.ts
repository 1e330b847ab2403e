import { onAbort } from '../../client/abort.js';
import { errorWith } from '../../client/errors.js';
import { Authentication } from '../../client/rpc/authentication.js';
import type { Security } from '../../client/rpc/tls.js';
import type { ConnectionSettings } from './options.js';

/** Returns the security for a download, which has no retries. A token command runs once, before it. */
export async function securityWithOneToken(
  { tls, bearer, timeoutMs }: ConnectionSettings,
  signal: AbortSignal,
): Promise<Security> {
  const { promise: ended, resolve } = Promise.withResolvers<string | undefined>();
  const end = (problem?: string): void => {
    resolve(problem);
  };
  const { security, tokens } = new Authentication(tls, bearer, end);
  if (tokens === undefined || tokens.poll()) return security;
  const cancel = tokens.wait(timeoutMs, end);
  const unsubscribe = onAbort(signal, () => {
    end('the command was interrupted');
  });
  const problem = await ended;
  cancel();
  unsubscribe();
  tokens.close();
  if (problem !== undefined)
    throw errorWith(signal.aborted ? 'ABORTED' : 'UNREACHABLE', problem, { outcome: 'not-done' });
  return security;
}
