/**
 * A guard for DynamoDB. Each guarded operation is one transaction that checks the fence, raises it if necessary and
 * applies the writes. Fences are items in a separate table, so deleting or expiring data never removes a fence. A
 * transaction is a single request, so a paused holder blocks no other holder and the work needs no time limit.
 *
 * Not protected:
 *
 * - Reads outside the work, and writes that bypass the guard, including `BatchWriteItem`.
 * - Global tables. The last writer wins across regions, so a fence is effective only in its own region. Tables with
 *   multi-region strong consistency reject transactions, so every guarded write throws there.
 * - A table restored from a backup, whose fences may be lower than before.
 * - Two processes that share one token. The guard does not order their writes.
 *
 * @packageDocumentation
 */
import { randomUUID } from 'node:crypto';
import { admitAll, checkLease, type Fence, fenceOf, namedIssuer } from '../core/fence.js';
import { finished } from '../core/finished.js';
import { afterRaise, type FencedCall, FencedCalls, type Rules, SharedLeaseError } from '../core/fenced.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { type Attempt, withRetries } from '../core/retry.js';
import type { FencedLease, LeaseInput, Outcome } from '../core/types.js';
import {
  checkClient,
  CONTENTION,
  type DynamoClient,
  type DynamoWrite,
  parseFence,
  reasonsOf,
  checkFenceAction,
  putFenceAction,
} from './fences.js';

export type { DynamoAction, DynamoClient, DynamoWrite } from './fences.js';
export type { Fence } from '../core/fence.js';
export { NotAppliedError } from '../core/fenced.js';
export { FenceMovedBackError } from '../core/moved-back.js';
export { GuardError, type GuardErrorCode } from '../core/guard-error.js';
export { FenceError, isStale } from '../core/sql-errors.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

/** Options of {@link dynamoFence}. */
export interface DynamoFenceOptions extends ObserverOptions {
  /**
   * The table that stores the fences and nothing else. Its partition key must be the string attribute `domain`. It must
   * have no sort key and no TTL.
   */
  readonly table: string;
}

/**
 * Collects the writes of one guarded operation. Only the guard creates this handle, so a function that takes it cannot
 * be called with a plain client by mistake. The handle throws once the work has ended.
 */
export interface FencedWrites<W> {
  /**
   * Adds a put, update, delete or condition check to the transaction. If the action's own condition fails, nothing is
   * changed and `fenced` throws a {@link NotAppliedError}. DynamoDB allows 100 actions per transaction, including one for each fence,
   * and only one action per item. Throws a TypeError if the action targets the fence table.
   */
  write(action: W): void;
}

/**
 * The work of one guarded operation, which collects the writes. The guard calls it once, and checks the fence
 * afterwards, so it must have no other side effects. Its reads are guarded only with `ConsistentRead`.
 */
export type DynamoWork<W, T> = (data: FencedWrites<W>) => Promise<T> | T;

/** A guard for the DynamoDB tables of one account and region. */
export interface DynamoFence<W> {
  /**
   * Raises the fence at a token's first use, runs `work`, sends its writes in one transaction that checks the fence, and
   * returns the work's value. If `work` throws, no data is changed. With several leases, one per domain, all fences are
   * checked and raised, or none. Under a shared lease the work may only read.
   *
   * It throws a {@link FenceError} for a stale or rejected lease, and a {@link FenceMovedBackError} if the store has lost
   * a raise. It throws a {@link NotAppliedError} if the condition of a write fails, or if DynamoDB cancels five
   * attempts because of a conflict or throttling. Other DynamoDB errors are rethrown.
   *
   * If a response is lost, the AWS client retries with the same request token, and DynamoDB applies the transaction
   * once. If the client gives up, the call throws and the result is unknown: read the data before you retry.
   */
  fenced<T>(lease: LeaseInput | readonly LeaseInput[], work: DynamoWork<W, T>): Promise<T>;
  /** Returns the fence of a domain, or undefined if the domain has none. Throws if the stored fence is damaged. */
  fence(domain: string): Promise<Fence | undefined>;
  /**
   * Operator command: makes the domain's fence accept tokens from `cluster` only, which is a cluster's name or a full
   * issuer such as `etcd:prod`. The fence keeps its token, so bootstrap the new cluster with a floor above that token.
   * Resolves to false if the domain has no fence.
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
 * Creates a guard that uses `client`, a `new DynamoDB(…)` from `@aws-sdk/client-dynamodb`. The client needs the
 * permissions `dynamodb:GetItem`, `dynamodb:PutItem` and `dynamodb:ConditionCheckItem` on the fence table, and the
 * permissions for your own writes on the data tables. Throws a TypeError for invalid options and for another kind of
 * client, such as `DynamoDBClient` or `DynamoDBDocument`.
 */
export function dynamoFence<W extends DynamoWrite>(
  client: DynamoClient<W>,
  options: DynamoFenceOptions,
): DynamoFence<W> {
  checkClient(client);
  const { table } = options;
  if (typeof table !== 'string' || table === '') throw new TypeError('table must be the name of a table');
  const observe = observerOf(options);
  const calls = new FencedCalls();

  /**
   * Sends the fence actions and the writes as one transaction. Returns undefined on success. After a failed condition
   * or contention, returns the details, with the stored item of each fence that differed. Rethrows other errors.
   */
  const transact = async (actions: readonly object[], writes: readonly W[]) => {
    // The guard's own actions are valid for every client. The tests check this against the SDK's real types.
    const items = [...(actions as readonly W[]), ...writes];
    try {
      await client.transactWriteItems({ TransactItems: items, ClientRequestToken: randomUUID() });
      return undefined;
    } catch (error) {
      const reasons = reasonsOf(error);
      const failed = reasons?.map(({ Code: code }) => code === 'ConditionalCheckFailed') ?? [];
      const isContended = reasons?.some(({ Code: code = '' }) => CONTENTION.includes(code)) ?? false;
      const fences = actions.map((_, at) => (failed[at] === true ? { item: reasons?.[at]?.Item } : undefined));
      if (!failed.includes(true) && !isContended) throw error;
      const isConditionFailure = actions.every((_, at) =>
        ['None', 'ConditionalCheckFailed'].includes(reasons?.[at]?.Code ?? 'None'),
      );
      return { fences, isContended, isConditionFailure, cause: error };
    }
  };

  const read = async (domain: string): Promise<Fence | undefined> => {
    const input = { TableName: table, Key: { domain: { S: domain } }, ConsistentRead: true };
    return parseFence(table, domain, (await client.getItem(input)).Item);
  };

  const apply = async <T>(
    leases: readonly FencedLease[],
    work: DynamoWork<W, T>,
    rules: Rules,
  ): Promise<Outcome<T>> => {
    const { value, writes } = await collectWrites(table, work);
    if (rules.readOnly && writes.length > 0) throw new SharedLeaseError();
    // Assume that each fence already matches its lease, which is the common case. If one differs, the cancelled
    // transaction returns the stored fence.
    const seen = new Map(leases.map((lease) => [lease.domain, fenceOf(lease) as Fence | undefined]));
    const isOvertaken = leases.some((lease) => rules.reached(lease) > lease.token);
    if (writes.length === 0 || isOvertaken) for (const { domain } of leases) seen.set(domain, await read(domain));

    const attempt = async (): Promise<Attempt<T>> => {
      const verdict = admitAll(leases, (domain) => seen.get(domain), rules.reached);
      if (verdict.status !== 'admitted') return verdict;
      const { raised, earlierIncarnation } = verdict;
      const applied: Attempt<T> = { status: 'applied', value, earlierIncarnation };
      if (raised.length === 0 && writes.length === 0) return applied;
      const actions = leases.map((lease) => {
        const raise = raised.find(({ domain }) => domain === lease.domain);
        if (raise === undefined) return checkFenceAction(table, lease);
        return putFenceAction(table, lease.domain, raise.fence, { fence: seen.get(lease.domain) });
      });
      const failure = await transact(actions, writes);
      if (failure === undefined) return applied;
      const { fences, isContended, isConditionFailure, cause } = failure;
      for (const [at, { domain }] of leases.entries()) {
        const now = fences[at];
        if (now !== undefined) seen.set(domain, parseFence(table, domain, now.item));
      }
      const isMoved = fences.some((now) => now !== undefined);
      if (isMoved || isContended) return { status: 'again', cause, last: false };
      // A fence action was not evaluated. The lease may be stale, so `missing` could be wrong.
      if (!isConditionFailure) throw cause;
      return { status: 'missing' };
    };

    const first = await attempt();
    // Every raise starts with a wrong assumption about the fence. That is not contention, so retry without a pause.
    return first.status === 'again' ? withRetries(attempt) : first;
  };

  /** The work reads before the transaction checks the fence, so an earlier holder must be locked out by then. */
  const run = async <T>(call: FencedCall, work: DynamoWork<W, T>): Promise<Outcome<T>> => {
    const raise = (): Promise<Outcome<unknown>> => apply(call.leases, () => undefined, call);
    return observe(call.leases, await afterRaise(call, raise, () => apply(call.leases, work, call)));
  };

  return {
    fenced: (lease, work) => calls.call(lease, (call) => run(call, work)),
    fence: read,
    async allowIssuer(domain, cluster) {
      const outcome = await withRetries(async (): Promise<Attempt<boolean>> => {
        const fence = await read(domain);
        if (fence === undefined) return { status: 'applied', value: false, earlierIncarnation: undefined };
        const moved = putFenceAction(table, domain, { ...fence, issuer: namedIssuer(cluster) }, { fence });
        const failure = await transact([moved], []);
        if (failure !== undefined) return { status: 'again', cause: failure.cause, last: false };
        return { status: 'applied', value: true, earlierIncarnation: undefined };
      });
      if (outcome.status === 'applied') return outcome.value;
      throw new Error(
        `the fence of ${domain} kept changing or was throttled, so its issuer was not changed: try again`,
        outcome.status === 'retry' ? { cause: outcome.cause } : undefined,
      );
    },
    async reset(given) {
      const lease = checkLease(given);
      const { domain } = lease;
      const action = putFenceAction(table, domain, fenceOf(lease));
      const outcome = await withRetries(async (): Promise<Attempt<undefined>> => {
        const failure = await transact([action], []);
        if (failure !== undefined) return { status: 'again', cause: failure.cause, last: false };
        return { status: 'applied', value: undefined, earlierIncarnation: undefined };
      });
      if (outcome.status === 'retry') throw outcome.cause;
      calls.forget(domain);
    },
  };
}

/** Returns the table name, given either the name or the table's ARN. */
function tableNameOf(table: string): string {
  return table.slice(table.lastIndexOf('/') + 1);
}

/** Runs `work` and returns its result together with the writes that it added. */
async function collectWrites<W extends DynamoWrite, T>(
  table: string,
  work: DynamoWork<W, T>,
): Promise<{ readonly value: T; readonly writes: readonly W[] }> {
  const writes: W[] = [];
  let isOpen = true;
  const write = (action: W): void => {
    if (!isOpen) throw new Error('the work of this handle has ended: add all writes before the work returns');
    const { ConditionCheck: check, Put: put, Update: update, Delete: remove } = action;
    const names = [check, put, update, remove].flatMap((each) => each?.TableName ?? []);
    if (names.some((name) => tableNameOf(name) === tableNameOf(table))) {
      throw new TypeError(`${table} is the fence table: only the guard may write to it`);
    }
    writes.push(action);
  };
  try {
    return { value: finished(await work({ write })), writes };
  } finally {
    isOpen = false;
  }
}
