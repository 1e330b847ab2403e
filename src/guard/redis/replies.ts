/** Recognises the error replies after which a script has certainly not run. Only those allow another attempt. */
import { isError } from '../../base/is-error.js';

/** Whether the server lacks the script. */
export function isUnknownScript(error: unknown): boolean {
  return lastReply(error).startsWith('NOSCRIPT');
}

/**
 * Whether a cluster node rejected the script because its hash slot is moving. The whole message must match, because a
 * caller's script may return its own TRYAGAIN error after it has written.
 */
export function isSlotMoving(error: unknown): boolean {
  return lastReply(error) === 'TRYAGAIN Multiple keys request during rehashing of slot';
}

/** Whether a cluster node referred the script to another node. */
export function isRedirection(error: unknown): boolean {
  return /^(?:MOVED|ASK) \d+ \S*:\d+$/.test(lastReply(error));
}

/**
 * Returns the message of the last error that the driver received. A cluster client wraps that error when it reaches its
 * limit of redirections. The wrapper alone proves nothing: ioredis also wraps a lost connection on its last attempt.
 */
function lastReply(error: unknown): string {
  if (!isError(error)) return '';
  if (error.constructor.name === 'MaxCommandRedirectionsError') return lastReply(error.cause);
  return error.message.replace(/^Too many Cluster redirections\. Last error: \w+: /, '');
}

/** Whether a script with the flag `no-writes` tried to write. */
export function isForbiddenWrite(error: unknown): boolean {
  return lastReply(error).includes('not allowed from read-only scripts');
}
