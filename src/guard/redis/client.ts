/** Runs scripts through either driver family, ioredis or node-redis. */
import { createHash } from 'node:crypto';
import { isUnknownScript } from './replies.js';

/** A command argument that the driver sends unchanged. */
export type RedisArgument = string | Buffer;

/** The part of a `Redis` or `Cluster` client of `ioredis` or `iovalkey` that the guard uses. */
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
    readonly clusterNodeRetryStrategy?: unknown;
    readonly redisOptions?: { readonly maxRetriesPerRequest?: number | null | undefined } | undefined;
  };
}

/**
 * The part of a node-redis client (the package `redis`) that the guard uses. The results of `createClient`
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
      if (!isUnknownScript(error)) throw error;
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
  return [
    (sha1, keys, args) => client.evalsha(sha1, keys.length, ...keys, ...args),
    (lua, keys, args) => client.eval(lua, keys.length, ...keys, ...args),
  ];
}

/** Whether `client` is the cluster client of its driver. */
export function isClusterClient(client: RedisClient): boolean {
  return 'evalSha' in client ? 'masters' in client : client.isCluster;
}
