/**
 * A guard for Redis 7 and later. The fence of a domain is a hash next to the data. Each operation is one Lua script
 * that atomically checks the fence, raises it and runs your commands. No lock is held between operations, so a paused
 * holder blocks no other holder. The guard works with `ioredis` and node-redis. Valkey and `iovalkey` have the same
 * interfaces but are not tested.
 *
 * The server needs `appendonly yes` and `appendfsync always`, or a power failure can lower a fence. It also needs a
 * `maxmemory-policy` other than `allkeys-…`, such as `noeviction`, or it can evict fences. {@link fenceFaults} checks
 * these settings.
 *
 * **No setting protects data across a failover.** Replication is asynchronous, so a promoted replica may have an older
 * fence. `WAIT` and `min-replicas-to-write` only make that less likely. Also not protected: writes that bypass the
 * guard, `FLUSHALL`, a restored backup, reads outside a run, and two processes that share one token.
 *
 * @packageDocumentation
 */
import { serializable } from '../../base/json.js';
import { admit, checkLease, copyLease, type Fence, fenceOf, leasesOf, namedIssuer } from '../core/fence.js';
import { withTenure } from '../core/tenure.js';
import type { Applied, FencedLease, Rejected, Stale } from '../core/types.js';
import { evaluatorOf, type RedisArgument, type RedisClient, type Script } from './client.js';
import {
  ALLOW,
  fenceKey,
  type Prepared,
  preparedCall,
  preparedCommands,
  READ,
  type RedisCommand,
  RESET,
  type ScriptCall,
} from './script.js';

export type { Fence } from '../core/fence.js';
export type { IoredisClient, NodeRedisClient, RedisArgument, RedisClient } from './client.js';
export { fenceFaults } from './server-check.js';
export type { RedisServer } from './server-check.js';
export { fencedScript } from './script.js';
export type { FencedScript, RedisCommand, ScriptCall } from './script.js';
export type { Applied, FencedLease, Rejected, Stale } from '../core/types.js';

/**
 * The outcome of a guarded operation on Redis. `missing` does not occur: the replies show what your commands found.
 * `retry` does not occur, because the server runs operations one at a time.
 */
export type RedisOutcome<T> = Applied<T> | Stale | Rejected;

/**
 * A command in a list failed. Redis does not roll back: the fence stays raised, and the earlier commands stay applied.
 * The later commands were not run.
 */
export class RedisCommandError extends Error {
  /** The zero-based index of the failed command. */
  readonly at: number;
  /** The replies to the commands before the failed one. */
  readonly replies: readonly unknown[];

  /** Created by {@link RedisFence} from the command list, the replies so far and the server's error reply. */
  constructor(commands: readonly RedisCommand[], replies: readonly unknown[], reply: string) {
    const at = replies.length;
    super(
      `command ${at + 1} of ${commands.length} (${commands[at]?.[0] ?? ''}) failed: ${reply}. The ${at} before it ` +
        'ran and were not rolled back; the rest did not run',
    );
    this.name = 'RedisCommandError';
    this.at = at;
    this.replies = replies;
  }
}

/**
 * A tenure: the time under one token, started by {@link RedisFence.open}. The fence has been raised, so no earlier
 * holder can change the data that this holder reads.
 */
export interface RedisTenure {
  /** The domain of the opened lease. */
  readonly domain: string;
  /** The token of the opened lease. The fence is at least this high. */
  readonly token: bigint;
  /** Runs a list of commands with the opened lease, like `run` of {@link RedisFence}. */
  run(commands: readonly RedisCommand[]): Promise<RedisOutcome<readonly unknown[]>>;
  /** Runs a script call with the opened lease, like `run` of {@link RedisFence}. */
  run(call: ScriptCall): Promise<RedisOutcome<unknown>>;
}

/** A guard for one Redis server or one Redis Cluster. */
export interface RedisFence {
  /**
   * Starts a tenure by raising the fence to the lease's token. Call this before you read. Otherwise the previous holder
   * can still write between your first read and your first write.
   */
  open(lease: FencedLease): Promise<RedisOutcome<RedisTenure>>;
  /**
   * Atomically checks the fence, raises it and runs the commands in order. The outcome's value is the list of replies,
   * as the driver returns them. If the lease is stale or rejected, no command runs. With several leases, one per
   * domain, all fences are checked and raised, or none. On Redis Cluster those fences must be in the same hash slot.
   *
   * Rejects with:
   *
   * - A {@link RedisCommandError} if a command fails. The earlier commands stay applied.
   * - A TypeError if a command is invalid. Nothing is sent.
   * - The server's error if it rejects the whole script (out of memory, replica, full disk). Nothing is changed.
   * - An Error if the stored fence is damaged. Nothing is changed.
   * - The driver's error if the connection is lost. The result is unknown, so read the data before you retry.
   */
  run(
    lease: FencedLease | readonly FencedLease[],
    commands: readonly RedisCommand[],
  ): Promise<RedisOutcome<readonly unknown[]>>;
  /**
   * Atomically checks the fence, raises it and runs a script created by {@link fencedScript}. The outcome's value is
   * the script's return value. If the lease is stale or rejected, the script does not run.
   */
  run(lease: FencedLease | readonly FencedLease[], call: ScriptCall): Promise<RedisOutcome<unknown>>;
  /** Returns the fence of a domain, or undefined if the domain has none. Throws if the stored fence is damaged. */
  fence(domain: string): Promise<Fence | undefined>;
  /**
   * Operator command: makes the domain's fence accept tokens from `cluster` only. The fence keeps its token, so
   * bootstrap the new cluster with a floor above that token. Resolves to false if the domain has no fence. Throws and
   * changes nothing if the stored fence is damaged.
   */
  allowIssuer(domain: string, cluster: string): Promise<boolean>;
  /**
   * Operator command: sets the fence to this lease, even if that lowers the fence or the stored fence is damaged. Use
   * it when a token that the cluster never granted has locked all holders out of the domain. Pass the most recently
   * granted lease; an older one lets stale holders write again.
   */
  reset(lease: FencedLease): Promise<void>;
}

/**
 * Creates a guard that uses `client`. The guard stores fences without a TTL under keys that start with
 * `fencepost:fence:`. Do not write to those keys.
 *
 * Throws a TypeError if `client` is not a Redis client, or if it would resend an operation whose response was lost.
 * `ioredis` and `iovalkey` need `maxRetriesPerRequest: 0`, and their `Cluster` needs `retryDelayOnFailover: 0`.
 */
export function redisFence(client: RedisClient): RedisFence {
  const evaluate = evaluatorOf(client);

  /** Runs a script on the fences of these domains. Returns the reply: a status followed by its details. */
  const runScript = async (
    domains: readonly string[],
    script: Script,
    keys: readonly string[],
    args: readonly RedisArgument[],
  ): Promise<readonly [string, ...unknown[]]> => {
    const fences = domains.map(fenceKey);
    const sent = [String(domains.length), fences[0] ?? '', ...args];
    const [status, ...details] = (await evaluate(script, [...fences, ...keys], sent)) as readonly unknown[];
    if (String(status) === 'prefixed') {
      throw new TypeError(
        `this client writes ${String(details[0])} for ${fences[0] ?? ''}, but would prefix only some keys of an ` +
          'operation: use a client without a keyPrefix, and put the prefix into your keys',
      );
    }
    if (String(status) === 'damaged') throw damaged(domains[Number(details[0]) - 1] ?? '', String(details[1]));
    return [String(status), ...details];
  };

  const send = async (leases: readonly FencedLease[], work: Prepared): Promise<RedisOutcome<unknown>> => {
    const fences = leases
      .map(fenceOf)
      .flatMap(({ token, issuer, incarnation }) => [String(token), issuer, incarnation]);
    const domains = leases.map(({ domain }) => domain);
    const [status, ...details] = await runScript(domains, work.script, work.keys, [...fences, ...work.args]);
    if (status === 'applied') {
      const [earlier, value] = details as [readonly unknown[], unknown];
      return { status: 'applied', value, earlierIncarnation: earlier.map(String)[0] };
    }
    const lease = leases[Number(details[0]) - 1];
    if (lease === undefined) throw new Error(`unexpected reply from the guard's script: ${status} ${String(details)}`);
    const verdict = admit(fenceFrom(details.slice(1)), lease);
    // The script and `admit` apply the same rules. `admit` runs again here to build the outcome and its message.
    if (verdict.status === 'admitted') throw new Error(`the guard's script rejected a valid lease: ${String(details)}`);
    return verdict;
  };

  const run = async (
    given: FencedLease | readonly FencedLease[],
    work: readonly RedisCommand[] | ScriptCall,
  ): Promise<RedisOutcome<unknown>> => {
    const leases = leasesOf(given);
    if (!isList(work)) return send(leases, preparedCall(work));
    const outcome = await send(leases, preparedCommands(work));
    if (outcome.status !== 'applied') return outcome;
    const [replies, ...failure] = outcome.value as [readonly unknown[], ...unknown[]];
    if (failure.length > 0) throw new RedisCommandError(work, replies, failure.map(String).join());
    return { ...outcome, value: replies };
  };

  return {
    run: run as RedisFence['run'],
    async open(lease) {
      const opened = copyLease(lease);
      const runOpened = (work: readonly RedisCommand[] | ScriptCall) => run(opened, work);
      return withTenure(await runOpened([]), opened, runOpened as RedisTenure['run']);
    },
    async fence(domain) {
      const [, , stored] = (await runScript([domain], READ, [], [])) as [string, unknown, readonly unknown[]];
      return stored.length === 0 ? undefined : fenceFrom(stored);
    },
    async allowIssuer(domain, cluster) {
      const [, , done] = await runScript([domain], ALLOW, [], [namedIssuer(cluster)]);
      return Number(done) === 1;
    },
    async reset(lease) {
      checkLease(lease);
      const { token, issuer, incarnation } = fenceOf(lease);
      await runScript([lease.domain], RESET, [], [String(token), issuer, incarnation]);
    },
  };
}

function isList(work: readonly RedisCommand[] | ScriptCall): work is readonly RedisCommand[] {
  return Array.isArray(work);
}

/** Converts fence fields that the script has validated. A driver may be configured to return them as Buffers. */
function fenceFrom([token, issuer, incarnation]: readonly unknown[]): Fence {
  return serializable({ token: BigInt(String(token)), issuer: String(issuer), incarnation: String(incarnation) });
}

function damaged(domain: string, what: string): Error {
  return new Error(
    `the fence of ${domain}, in ${fenceKey(domain)}, is damaged: ${what}. Nothing was changed. Find out which client ` +
      'wrote to that key, then call reset with the most recently granted lease',
  );
}
