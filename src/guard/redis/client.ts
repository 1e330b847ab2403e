/** Runs scripts through either driver family, ioredis or node-redis. */
import { createHash } from 'node:crypto';

/** A command argument that the driver sends unchanged. */
export type RedisArgument = string | Buffer;

/** The part of a `Redis` or `Cluster` client of `ioredis` (5 or later) or `iovalkey` that the guard uses. */
export interface IoredisClient {
  /** Runs a cached script by its SHA-1. */
  evalsha(sha1: string, numkeys: number, ...args: RedisArgument[]): Promise<unknown>;
  /** Runs a script and caches it on the server. */
  eval(script: string, numkeys: number, ...args: RedisArgument[]): Promise<unknown>;
  /** True for `Cluster`, false for `Redis`. */
  readonly isCluster: boolean;
  /** The client options that decide whether a command is resent after its response was lost. */
  readonly options: {
    readonly maxRetriesPerRequest?: number | null | undefined;
    readonly retryDelayOnFailover?: number | undefined;
  };
}

/**
 * The part of a node-redis client (the package `redis`, 4 or later) that the guard uses. The results of `createClient`
 * and `createCluster` implement it.
 */
export interface NodeRedisClient {
  /** Runs a cached script by its SHA-1. */
  evalSha(sha1: string, options: { keys: string[]; arguments: RedisArgument[] }): Promise<unknown>;
  /** Runs a script and caches it on the server. */
  eval(script: string, options: { keys: string[]; arguments: RedisArgument[] }): Promise<unknown>;
}

/** A connection to Redis or Valkey. */
export type RedisClient = IoredisClient | NodeRedisClient;

/** A Lua script and the SHA-1 under which the server caches it. */
export interface Script {
  readonly lua: string;
  readonly sha1: string;
}

export function scriptOf(lua: string): Script {
  return { lua, sha1: createHash('sha1').update(lua).digest('hex') };
}

export type Evaluate = (script: Script, keys: string[], args: RedisArgument[]) => Promise<unknown>;

/**
 * Returns a function that runs scripts through either driver family. It tries EVALSHA first and falls back to EVAL.
 * The fallback cannot run a script twice, because a server that replies NOSCRIPT has run nothing.
 */
export function evaluatorOf(client: RedisClient): Evaluate {
  const [bySha, bySource] = callsOf(client);
  return async (script, keys, args) => {
    try {
      return await bySha(script.sha1, keys, args);
    } catch (error) {
      if (!(error instanceof Error && error.message.startsWith('NOSCRIPT'))) throw error;
      return bySource(script.lua, keys, args);
    }
  };
}

type Call = (script: string, keys: string[], args: RedisArgument[]) => Promise<unknown>;

function callsOf(client: RedisClient): readonly [Call, Call] {
  if ('evalSha' in client) {
    return [
      (sha1, keys, args) => client.evalSha(sha1, { keys, arguments: args }),
      (lua, keys, args) => client.eval(lua, { keys, arguments: args }),
    ];
  }
  if (typeof (client as Partial<IoredisClient>).evalsha !== 'function') {
    throw new TypeError('not a Redis client: it has neither evalsha (ioredis) nor evalSha (node-redis)');
  }
  checkSendsOnce(client);
  return [
    (sha1, keys, args) => client.evalsha(sha1, keys.length, ...keys, ...args),
    (lua, keys, args) => client.eval(lua, keys.length, ...keys, ...args),
  ];
}

/**
 * By default, ioredis and iovalkey resend the commands in flight after a reconnect. A guarded operation could then be
 * applied twice, or be reported as stale although its first copy was applied before the successor raised the fence.
 */
function checkSendsOnce({ isCluster, options }: IoredisClient): void {
  const [name, value] = isCluster
    ? (['retryDelayOnFailover', options.retryDelayOnFailover] as const)
    : (['maxRetriesPerRequest', options.maxRetriesPerRequest] as const);
  if (value === 0) return;
  const how = isCluster
    ? 'new Cluster(nodes, { retryDelayOnFailover: 0 })'
    : 'client.duplicate({ maxRetriesPerRequest: 0 })';
  throw new TypeError(
    `${name} of this client is ${value}: the client would resend an operation whose response was lost, which may ` +
      `apply it twice. Set it to 0: ${how}`,
  );
}
