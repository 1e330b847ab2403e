/** Rejects clients that cannot run the guard's scripts, or that could run one twice. */
import { hasMethod } from '../core/has-method.js';
import type { IoredisClient, RedisClient } from './client.js';

const WANTED =
  'Pass a Redis or Cluster of ioredis or iovalkey, or the result of createClient or createCluster of redis';
const RESENDS = 'the client would resend an operation whose response was lost, which may apply it twice';

/** Throws a TypeError that says what to pass, unless the guard can use `client`. */
export function checkClient(client: RedisClient): void {
  const problem = kindProblem(client);
  if (problem !== undefined) throw new TypeError(`not a Redis client: ${problem}. ${WANTED}`);
  if (hasMethod(client, 'getSentinelNode')) {
    throw new TypeError(
      `this is the Sentinel client of node-redis: ${RESENDS}. Use ioredis with its option sentinels and ` +
        'maxRetriesPerRequest: 0',
    );
  }
  if (!('evalSha' in client)) checkSendsOnce(client);
}

function kindProblem(client: unknown): string | undefined {
  // The message omits the value, because a connection string may contain a password.
  if (typeof client !== 'object' || client === null) return `it is ${client === null ? 'null' : typeof client}`;
  if (hasMethod(client, 'then')) return 'it is a promise, so await it first';
  if (hasMethod(client, 'exec') && !hasMethod(client, 'connect')) return 'it is a pipeline or a transaction';
  const { options, constructor } = client as {
    readonly options?: { readonly legacyMode?: boolean };
    readonly constructor?: { readonly name: string };
  };
  if (options?.legacyMode === true || constructor?.name === 'RedisLegacyClient') {
    return 'it is in the legacy mode of node-redis, which returns no promises';
  }
  if (hasMethod(client, 'evalSha')) return undefined;
  if (!hasMethod(client, 'evalsha')) return 'it has neither evalsha (ioredis) nor evalSha (node-redis)';
  return options === undefined ? 'it has evalsha, but not the options of ioredis' : undefined;
}

/**
 * By default, ioredis and iovalkey resend the commands in flight after a reconnect. A guarded operation could then be
 * applied twice, or be reported as stale although its first copy was applied before the successor raised the fence.
 */
function checkSendsOnce({ isCluster, options }: IoredisClient): void {
  if (!isCluster) {
    requireZero('maxRetriesPerRequest', options.maxRetriesPerRequest, 'client.duplicate({ maxRetriesPerRequest: 0 })');
    return;
  }
  requireZero('retryDelayOnFailover', options.retryDelayOnFailover, 'new Cluster(nodes, { retryDelayOnFailover: 0 })');
  // With this option, the connection to each node reconnects and resends by itself, like a single-server client.
  if (typeof options.clusterNodeRetryStrategy !== 'function') return;
  requireZero(
    'redisOptions.maxRetriesPerRequest',
    options.redisOptions?.maxRetriesPerRequest,
    'new Cluster(nodes, { redisOptions: { maxRetriesPerRequest: 0 } }), or remove clusterNodeRetryStrategy',
  );
}

function requireZero(name: string, value: number | null | undefined, how: string): void {
  if (value !== 0) throw new TypeError(`${name} of this client is ${value}: ${RESENDS}. Set it to 0: ${how}`);
}
