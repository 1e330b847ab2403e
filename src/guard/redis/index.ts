/**
 * A guard for Redis 7 or later and Valkey. The fence of a domain is a hash next to the data. Each operation is one Lua
 * script that atomically checks the fence, raises it and runs your commands. No lock is held between operations, so a
 * paused holder blocks no other holder. The guard works with `ioredis`, `iovalkey` and node-redis. Use
 * {@link redisFence} for one server and {@link redisClusterFence} for a cluster.
 *
 * The server needs `appendonly yes` and `appendfsync always`, or a power failure can lower a fence. It also needs a
 * `maxmemory-policy` other than `allkeys-…`, such as `noeviction`, or it can evict fences. The guard verifies
 * these settings before its first call, unless it has the option `cache`.
 *
 * **No setting protects data across a failover.** Replication is asynchronous, so a promoted replica may have an older
 * fence. `WAIT` and `min-replicas-to-write` only make that less likely. Also not protected: writes that bypass the
 * guard, `FLUSHALL`, a restored backup, reads outside the guard, and two processes that share one token.
 *
 * @packageDocumentation
 */
import { brandError } from '../../base/error-brand.js';
import { serializable } from '../../base/json.js';
import { admit, checkLease, type Fence, fenceOf, namedIssuer } from '../core/fence.js';
import { afterRaise, type FencedCall, FencedCalls, type Rules, SharedLeaseError } from '../core/fenced.js';
import { GuardError } from '../core/guard-error.js';
import { FenceMovedBackError } from '../core/moved-back.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { retryOnError } from '../core/retry.js';
import type { Applied, FencedLease, LeaseInput, Outcome, Retry } from '../core/types.js';
import { checkClient } from './client-check.js';
import { evaluatorOf, isClusterClient, type RedisArgument, type RedisClient, type Script } from './client.js';
import { isForbiddenWrite, isRedirection, isSlotMoving } from './replies.js';
import {
  absentKey,
  ALLOW,
  fenceKey,
  type Prepared,
  preparedCall,
  preparedCommands,
  READ,
  readOnly,
  type RedisCommand,
  RESET,
  type ScriptCall,
} from './script.js';
import { requireSafeSettings } from './server-check.js';

export type { Fence } from '../core/fence.js';
export { NotAppliedError } from '../core/fenced.js';
export { FenceMovedBackError } from '../core/moved-back.js';
export { GuardError, type GuardErrorCode } from '../core/guard-error.js';
export { FenceError, isStale } from '../core/sql-errors.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export type { IoredisClient, NodeRedisClient, RedisArgument, RedisClient } from './client.js';
export { fenceFaults } from './server-check.js';
export type { RedisServer } from './server-check.js';
export { fencedScript } from './script.js';
export type { FencedScript, RedisCommand, ScriptCall } from './script.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

/**
 * A command in a list failed. Redis does not roll back: the fence stays raised, and the earlier commands stay applied.
 * The later commands were not run.
 */
export class RedisCommandError extends GuardError {
  static {
    brandError(this, 'RedisCommandError');
  }

  /** The zero-based index of the failed command. */
  readonly at: number;
  /** The replies to the commands before the failed one. */
  readonly replies: readonly unknown[];

  /** Created by {@link RedisFence} from the command list, the replies so far and the server's error reply. */
  constructor(commands: readonly RedisCommand[], replies: readonly unknown[], reply: string) {
    const at = replies.length;
    super(
      'REDIS_COMMAND',
      `command ${at + 1} of ${commands.length} (${commands[at]?.[0] ?? ''}) failed: ${reply}. The ${at} before it ` +
        'ran and were not rolled back; the rest did not run',
    );
    this.name = 'RedisCommandError';
    this.at = at;
    this.replies = replies;
  }
}

/** Options for {@link redisFence} and {@link redisClusterFence}. */
export interface RedisFenceOptions extends ObserverOptions {
  /**
   * Says that the server holds only a cache, so that a stale write after a restart or an eviction is acceptable. The
   * guard then does not verify the server's settings. Default: false.
   */
  readonly cache?: boolean;
}

/** A guard for one Redis server or cluster. Create it with {@link redisFence} or {@link redisClusterFence}. */
export interface RedisFence {
  /**
   * Atomically checks and raises the fence, runs the commands in order, and returns their replies as the driver does.
   * Under a shared lease the commands may only read. With several leases, one per domain, all fences are checked and
   * raised, or none. On Redis Cluster those fences must be in the same hash slot.
   *
   * Rejects with:
   *
   * - A {@link FenceError} for a stale or rejected lease, and a {@link FenceMovedBackError} if the server lost a raise.
   *   No command runs.
   * - A {@link GuardError} with the code `UNSAFE_SETUP` if the server may lose fences. No command runs.
   * - A {@link RedisCommandError} if a command fails. The earlier commands stay applied.
   * - A TypeError if a command is invalid. Nothing is sent.
   * - The server's error if it rejects the whole script (out of memory, replica, full disk). Nothing is changed.
   * - An Error if the stored fence is damaged. Nothing is changed.
   * - The driver's error if the connection is lost. The result is unknown, so read the data before you retry.
   */
  fenced(lease: LeaseInput | readonly LeaseInput[], commands: readonly RedisCommand[]): Promise<readonly unknown[]>;
  /** Does the same for a script created by {@link fencedScript}, and returns the script's value. */
  fenced(lease: LeaseInput | readonly LeaseInput[], call: ScriptCall): Promise<unknown>;
  /** Returns the fence of a domain, or undefined if the domain has none. Throws if the stored fence is damaged. */
  fence(domain: string): Promise<Fence | undefined>;
  /**
   * Operator command: makes the domain's fence accept tokens from `cluster` only, which is a cluster's name or a full
   * issuer such as `etcd:prod`. The fence keeps its token, so bootstrap the new cluster with a floor above that token.
   * Resolves to false if the domain has no fence. Throws and changes nothing if the stored fence is damaged.
   */
  allowIssuer(domain: string, cluster: string): Promise<boolean>;
  /**
   * Operator command: sets the fence to this lease, even if that lowers the fence or the stored fence is damaged. Use
   * it when a token that the cluster never granted has locked all holders out of the domain. Pass the most recently
   * granted lease; an older one lets stale holders write again.
   */
  reset(lease: LeaseInput): Promise<void>;
}

/**
 * Creates a guard that uses `client`. The guard stores fences without a TTL under keys that start with
 * `fencepost:fence:`. Do not write to those keys.
 *
 * With a cluster client, the guard works like {@link redisClusterFence}, but throws the driver's error in place of a
 * {@link NotAppliedError}.
 *
 * Throws a TypeError if an option is invalid, if `client` is not a Redis client, or if it would resend an operation
 * whose response was lost. `ioredis` and `iovalkey` need `maxRetriesPerRequest: 0`. Their `Cluster` needs
 * `retryDelayOnFailover: 0`, and with a `clusterNodeRetryStrategy` also `redisOptions.maxRetriesPerRequest: 0`.
 */
export function redisFence(client: RedisClient, options: RedisFenceOptions = {}): RedisFence {
  return createGuard(client, options, 'throw');
}

/**
 * Creates a guard for Redis Cluster or a Valkey cluster. `client` is a cluster client, or a connection to a proxy in
 * front of the cluster. Every key of an operation must have the domain as its hash tag, as in `{orders/eu}:stock`.
 *
 * While resharding moves the domain's hash slot, an operation does not start. The guard makes five attempts and then
 * throws a {@link NotAppliedError}; `reset` throws the driver's error. Throws a TypeError in the same cases as {@link redisFence}.
 */
export function redisClusterFence(client: RedisClient, options: RedisFenceOptions = {}): RedisFence {
  return createGuard(client, options, 'return');
}

type Work = readonly RedisCommand[] | ScriptCall;

/** A script's reply: a status followed by its details. */
type Reply = readonly [string, ...unknown[]];

function createGuard(client: RedisClient, options: RedisFenceOptions, onRetry: 'return' | 'throw'): RedisFence {
  checkClient(client);
  const observe = observerOf(options);
  const evaluate = evaluatorOf(client);
  const followsRedirections = isClusterClient(client);
  const isCluster = followsRedirections || onRetry === 'return';
  const isRetryable = (error: unknown): boolean =>
    (isCluster && isSlotMoving(error)) || (followsRedirections && isRedirection(error));
  /** The keys that hold a script back while its slot moves. A single server gets none: its ACL may forbid them. */
  const barrier = (domain: string): readonly string[] => (isCluster ? [absentKey(domain)] : []);

  /** Runs a script on the fences of these domains. */
  const runScript = async (
    domains: readonly string[],
    script: Script,
    keys: readonly string[],
    args: readonly RedisArgument[],
  ): Promise<Reply | Retry> => {
    const fences = domains.map(fenceKey);
    const sent = [String(domains.length), fences[0] ?? '', ...args];
    const done = (await retryOnError(isRetryable, async () => {
      const value = await evaluate(script, [...fences, ...keys], sent);
      return { status: 'applied', value, earlierIncarnation: undefined };
    })) as Applied<readonly unknown[]> | Retry;
    if (done.status === 'retry') return done;
    const [status, ...details] = done.value;
    if (String(status) === 'prefixed') {
      throw new TypeError(
        `this client writes ${String(details[0])} for ${fences[0] ?? ''}, but would prefix only some keys of an ` +
          'operation: use a client without a keyPrefix, and put the prefix into your keys',
      );
    }
    if (String(status) === 'damaged') throw damaged(domains[Number(details[0]) - 1] ?? '', String(details[1]));
    return [String(status), ...details];
  };

  /** Runs an operator's script on one fence, and returns its value. */
  const operate = async (
    domain: string,
    script: Script,
    keys: readonly string[],
    args: readonly RedisArgument[],
  ): Promise<unknown> => {
    const reply = await runScript([domain], script, keys, args);
    if ('status' in reply) throw reply.cause;
    return reply[2];
  };

  const send = async (leases: readonly FencedLease[], work: Prepared, rules: Rules): Promise<Outcome<unknown>> => {
    const fences = leases.flatMap((lease) => {
      const { token, issuer, incarnation } = fenceOf(lease);
      const reached = rules.reached(lease);
      return [reached === 0n ? String(token) : `${token}/${reached}`, issuer, incarnation];
    });
    const domains = leases.map(({ domain }) => domain);
    const keys = work.isEmpty ? [] : [...work.keys, ...barrier(domains[0] ?? '')];
    const reply = await runScript(domains, rules.readOnly ? readOnly(work.script) : work.script, keys, [
      ...fences,
      ...work.args,
    ]);
    if ('status' in reply) {
      if (onRetry === 'throw') throw reply.cause;
      return reply;
    }
    const [status, ...details] = reply;
    if (status === 'applied') {
      const [earlier, value] = details as [readonly unknown[], unknown];
      return { status: 'applied', value, earlierIncarnation: earlier.map(String)[0] };
    }
    const lease = leases[Number(details[0]) - 1];
    if (lease === undefined) throw new Error(`unexpected reply from the guard's script: ${status} ${String(details)}`);
    if (status === 'moved')
      throw new FenceMovedBackError(lease.domain, rules.reached(lease), BigInt(String(details[1])));
    const verdict = admit(fenceFrom(details.slice(1)), lease);
    // The script and `admit` apply the same rules. `admit` runs again here to build the outcome and its message.
    if (verdict.status === 'admitted') throw new Error(`the guard's script rejected a valid lease: ${String(details)}`);
    return verdict;
  };

  const sendWork = async (leases: readonly FencedLease[], work: Work, rules: Rules): Promise<Outcome<unknown>> => {
    if (!isList(work)) return send(leases, preparedCall(work), rules);
    const outcome = await send(leases, preparedCommands(work), rules);
    if (outcome.status !== 'applied') return outcome;
    const [replies, ...failure] = outcome.value as [readonly unknown[], ...unknown[]];
    if (failure.length > 0) throw new RedisCommandError(work, replies, failure.map(String).join());
    return { ...outcome, value: replies };
  };

  let verified = options.cache === true ? Promise.resolve() : undefined;
  /** Only success is remembered, so an operator can correct the server without restarting its clients. */
  const checkSettings = (): Promise<void> =>
    (verified ??= requireSafeSettings(client).catch((error: unknown) => {
      verified = undefined;
      throw error;
    }));

  const runFenced = async (call: FencedCall, work: Work): Promise<Outcome<unknown>> => {
    const { leases, reached } = call;
    await checkSettings();
    if (!call.readOnly) return observe(leases, await sendWork(leases, work, call));
    try {
      return observe(
        leases,
        await afterRaise(
          call,
          () => sendWork(leases, [], { reached }),
          () => sendWork(leases, work, call),
        ),
      );
    } catch (cause) {
      throw isForbiddenWrite(cause) ? new SharedLeaseError({ cause }) : cause;
    }
  };

  const calls = new FencedCalls();
  return {
    fenced: ((given, work: Work) => calls.call(given, (call) => runFenced(call, work))) as RedisFence['fenced'],
    async fence(domain) {
      const stored = (await operate(domain, READ, [], [])) as readonly unknown[];
      return stored.length === 0 ? undefined : fenceFrom(stored);
    },
    async allowIssuer(domain, cluster) {
      return Number(await operate(domain, ALLOW, [], [namedIssuer(cluster)])) === 1;
    },
    async reset(given) {
      const lease = checkLease(given);
      const { token, issuer, incarnation } = fenceOf(lease);
      await operate(lease.domain, RESET, barrier(lease.domain), [String(token), issuer, incarnation]);
      calls.forget(lease.domain);
    },
  };
}

function isList(work: Work): work is readonly RedisCommand[] {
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
