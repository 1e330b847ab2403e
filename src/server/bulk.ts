import type { Answer } from '../base/api.js';
import type { Failure } from '../base/errors.js';
import type { ResponseAccount } from './grpc/http2.js';

/** A Renew response with more ended leases than this is large. Each takes up to 1.3 KiB; a live one, a few bytes. */
const FEW_ENDED_LEASES = 16;

/**
 * Returns the error that replaces a potentially large response if the client has too many unread responses. The kind of
 * response decides, not its size, because encoding a page only to discard it would take milliseconds. Grants and
 * releases are never replaced. A Renew response is replaced only if it reports many ended leases.
 */
export function bulkOverload(answer: Answer, account: ResponseAccount | undefined): Failure | undefined {
  if (!isBulk(answer)) return undefined;
  return account?.overload(answer.type === 'list' || answer.type === 'get' ? 'not-done' : 'unknown');
}

function isBulk(answer: Answer): boolean {
  if (answer.type === 'renew') return answer.results.filter(({ type }) => type === 'ended').length > FEW_ENDED_LEASES;
  if (answer.type === 'acquire') {
    return 'current' in answer.outcome && (answer.outcome.current?.metadata.length ?? 0) > 0;
  }
  return answer.type === 'list' || answer.type === 'get';
}
