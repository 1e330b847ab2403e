/**
 * A guard for S3 and for compatible stores with conditional writes (`If-Match` and `If-None-Match: *` on PutObject) and
 * read-after-write consistency.
 *
 * Each domain has a manifest: one object that contains the fence and lists the data objects. Only the manifest is ever
 * overwritten, and only if it is unchanged since it was read. Data objects have single-use keys that contain the token,
 * so a stale holder can only create unreferenced objects. A paused holder blocks no other holder, so the work needs no
 * time limit.
 *
 * S3 itself compares no tokens, so every writer of the prefix must use the guard. Not protected:
 *
 * - Writes that bypass the guard.
 * - A manifest that is deleted, or restored from an older version or another region. That lowers the fence, and a
 *   restored manifest may list deleted objects.
 * - Two processes that share one token. The guard does not order their writes.
 *
 * @packageDocumentation
 */
import type { Readable } from 'node:stream';
import { admit, checkLease, type Fence, fenceOf, namedIssuer } from '../core/fence.js';
import { type FencedCall, FencedCalls, type Rules } from '../core/fenced.js';
import { checkReached } from '../core/moved-back.js';
import { observerOf, type ObserverOptions } from '../core/observer.js';
import { type Attempt, withRetries } from '../core/retry.js';
import type { Applied, FencedLease, LeaseInput, Outcome } from '../core/types.js';
import { Bucket, type NextManifest, type Version } from './bucket.js';
import { checkClient, type S3Client } from './client.js';
import { isUploadGone } from './multipart.js';
import { type FencedObjects, LostObject, Objects } from './objects.js';

export type { Fence } from '../core/fence.js';
export { NotAppliedError } from '../core/fenced.js';
export { FenceMovedBackError } from '../core/moved-back.js';
export { GuardError, type GuardErrorCode } from '../core/guard-error.js';
export { FenceError, isStale } from '../core/sql-errors.js';
export type { GuardEvent, ObserverOptions } from '../core/observer.js';
export type { S3Client, S3ObjectName, S3PutInput } from './client.js';
export type { FencedObjects } from './objects.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';

/**
 * The work of one guarded operation, which reads and writes the domain's objects. The guard may call it several times,
 * so it must have no other side effects.
 */
export type S3Work<T> = (data: FencedObjects) => Promise<T> | T;

/** Options of {@link s3Fence}. */
export interface S3FenceOptions extends ObserverOptions {
  /** The bucket that stores the manifests and the data. */
  readonly bucket: string;
  /**
   * The prefix of all keys of this guard, such as `orders/`. It must not start with a slash, and only the guard may
   * write under it. Default: no prefix.
   */
  readonly prefix?: string;
}

/** What {@link S3Fence.sweep} removed. */
export interface S3Swept {
  /** The number of deleted objects. */
  readonly objects: number;
  /** The number of aborted multipart uploads. */
  readonly uploads: number;
}

/** A guard for the S3 objects under one prefix. */
export interface S3Fence {
  /**
   * Reads the manifest, checks the fence, runs `work`, replaces the manifest, and returns the work's value. All puts and
   * deletes of the work become visible at once, or none does. If `work` throws, nothing is changed. Under a shared lease
   * the work may only read. The call takes a single lease, because S3 cannot replace two manifests atomically.
   *
   * It throws a {@link FenceError} for a stale or rejected lease, and a {@link FenceMovedBackError} if the store has lost
   * a raise. If another writer replaces the manifest first, the guard repeats the whole operation, including `work`.
   * After five attempts, or one that put a stream, it throws a {@link NotAppliedError}.
   *
   * If a response is lost, the guard rereads the manifest, which records the ids of its last 16 writes. If that does
   * not settle the result, for example because S3 is unreachable, the call throws: read the data before you retry. It
   * also throws for other S3 errors and for a corrupt manifest. It throws a RangeError before it calls `work` if the
   * domain is too long for the store. MinIO allows 249 bytes.
   */
  fenced<T>(lease: LeaseInput, work: S3Work<T>): Promise<T>;
  /**
   * Reads an object of the domain without a lease. The read is not fenced. Resolves to undefined if the object does not
   * exist. Throws if a writer replaces the object during each of five attempts to read it.
   */
  read(domain: string, name: string): Promise<Uint8Array | undefined>;
  /**
   * Like `read`, but returns a stream. Read it to its end or destroy it, because it holds a connection. The stream may
   * fail if a writer replaces the object meanwhile. It never mixes two versions.
   */
  readStream(domain: string, name: string): Promise<Readable | undefined>;
  /**
   * Removes what earlier holders of the domain left behind: the objects and unfinished multipart uploads that the
   * manifest does not name and whose token is below the fence. It needs no lease, and is safe beside writers and other
   * sweeps. It throws if a request fails, and can then be repeated. The client also needs the permissions
   * `s3:ListBucketMultipartUploads` and `s3:AbortMultipartUpload`.
   */
  sweep(domain: string): Promise<S3Swept>;
  /** Returns the fence of a domain, or undefined if the domain has none. Throws if the manifest is corrupt. */
  fence(domain: string): Promise<Fence | undefined>;
  /**
   * Operator command: makes the domain's fence accept tokens from `cluster` only, which is a cluster's name or a full
   * issuer such as `etcd:prod`. The fence keeps its token, so bootstrap the new cluster with a floor above that token.
   * Resolves to false if the domain has no fence.
   */
  allowIssuer(domain: string, cluster: string): Promise<boolean>;
  /**
   * Operator command: sets the fence to this lease, even if that lowers the fence. Use it when a token that the cluster
   * never granted has locked all holders out of the domain. Pass the most recently granted lease; an older one lets
   * stale holders write again.
   */
  reset(lease: LeaseInput): Promise<void>;
}

/** Maximum number of attempts of `read` while writers keep replacing the object. */
const MAX_READS = 5;

/**
 * Creates a guard that uses `client`, a `new S3(…)` from `@aws-sdk/client-s3`. Throws a TypeError for invalid options
 * and for another kind of client, such as that package's `S3Client`.
 *
 * Before it first writes a manifest, the guard tests conditional writes on a temporary object under the prefix. That
 * takes about 30 requests, so create the guard once and reuse it. The operation throws if the store ignores conditions
 * or lets two racing writes win. The test can miss such a race, so it does not prove that conditions are atomic.
 *
 * The client needs the permissions `s3:GetObject`, `s3:PutObject`, `s3:DeleteObject` and `s3:ListBucket`. Without
 * `s3:ListBucket`, S3 does not reveal that an object is absent.
 */
export function s3Fence(client: S3Client, options: S3FenceOptions): S3Fence {
  checkClient(client);
  const { bucket: name, prefix = '' } = options;
  const problems: string[] = [];
  if (typeof name !== 'string' || name === '') problems.push('bucket must be the name of a bucket');
  if (typeof prefix !== 'string' || prefix.startsWith('/'))
    problems.push('prefix must be a string that does not start with a slash');
  if (problems.length > 0) throw new TypeError(problems.join('; '));
  const observe = observerOf(options);
  const calls = new FencedCalls();
  const bucket = new Bucket(client, name, prefix);

  /**
   * Ends an attempt that another writer overtook. Work that put a stream is not repeated: a new stream around a consumed
   * one, such as `request.pipe(createGzip())`, looks unread and would be stored as an empty file.
   */
  const overtaken = async (lease: FencedLease, objects: Objects, cause: unknown): Promise<Attempt<never>> => {
    if (!objects.hasPutStream) return { status: 'again', cause, last: false };
    const verdict = admit((await bucket.read(lease.domain))?.manifest.fence, lease);
    if (verdict.status !== 'admitted') return verdict;
    const message = `another call changed ${lease.domain} during the upload of a stream: reopen its source and call again`;
    return { status: 'again', cause: new Error(message, { cause }), last: true };
  };

  const attempt = async <T>(
    lease: FencedLease,
    work: S3Work<T>,
    rules: Rules,
    isRepeated: boolean,
  ): Promise<Attempt<T>> => {
    const { domain, token } = lease;
    const base = await bucket.read(domain);
    const verdict = admit(base?.manifest.fence, lease);
    if (verdict.status !== 'admitted') return verdict;
    checkReached(lease, base?.manifest.fence.token, rules.reached);
    const { earlierIncarnation } = verdict;
    const objects = new Objects(bucket, () => bucket.newKey(domain, token), base?.manifest.objects);
    let value: T;
    try {
      value = await objects.run(work, rules.readOnly, isRepeated);
    } catch (error) {
      await bucket.discard(objects.uploaded);
      if (isRepeated && objects.hasPutStream) return overtaken(lease, objects, error);
      // After this run read the manifest, another may have replaced the object, or a sweep may have aborted the upload.
      const isLost = error instanceof LostObject || isUploadGone(error);
      if (isLost && (await bucket.read(domain))?.etag !== base?.etag) return overtaken(lease, objects, error);
      throw error;
    }
    const applied: Applied<T> = { status: 'applied', value, earlierIncarnation };
    if (verdict.fence === undefined && !objects.isChanged) {
      await bucket.discard(objects.superseded);
      return applied;
    }
    await bucket.probe().catch(async (error: unknown) => {
      await bucket.discard(objects.uploaded);
      throw error;
    });
    const again = await bucket.replace(domain, base, { fence: fenceOf(lease), objects: objects.current });
    await bucket.discard(again === undefined ? objects.superseded : objects.uploaded);
    return again === undefined ? applied : overtaken(lease, objects, again.cause);
  };

  const run = async <T>(call: FencedCall, work: S3Work<T>): Promise<Outcome<T>> => {
    const [lease, ...others] = call.leases;
    if (lease === undefined || others.length > 0) {
      throw new TypeError('an operation on S3 takes one lease only: two manifests cannot be replaced at once');
    }
    let attempts = 0;
    return observe([lease], await withRetries(() => attempt(lease, work, call, attempts++ > 0)));
  };

  /** Changes only the fence, for operator commands. Returns false if `to` returns undefined. */
  const change = async (domain: string, to: (base: Version | undefined) => Fence | undefined): Promise<boolean> => {
    const outcome = await withRetries(async (): Promise<Attempt<boolean>> => {
      const base = await bucket.read(domain);
      const fence = to(base);
      if (fence === undefined) return { status: 'applied', value: false, earlierIncarnation: undefined };
      const next: NextManifest = { fence, objects: base?.manifest.objects ?? new Map<string, string>() };
      const again = await bucket.replace(domain, base, next);
      return again ?? { status: 'applied', value: true, earlierIncarnation: undefined };
    });
    if (outcome.status === 'applied') return outcome.value;
    throw new Error(`concurrent writers kept replacing the manifest of ${domain}. Nothing was changed: try again`);
  };

  const read = async <B>(
    domain: string,
    objectName: string,
    get: (key: string) => Promise<B | undefined>,
  ): Promise<B | undefined> => {
    let key: string | undefined;
    for (let reads = 0; reads < MAX_READS; reads++) {
      const next = (await bucket.read(domain))?.manifest.objects.get(objectName);
      if (next === undefined) return undefined;
      const body = await get(next);
      if (body !== undefined) return body;
      if (next === key) throw new LostObject(objectName, key);
      key = next;
    }
    throw new Error(
      `${objectName} of ${domain} was replaced during each of ${MAX_READS} attempts to read it: try again`,
    );
  };

  return {
    fenced: (lease, work) => calls.call(lease, (call) => run(call, work)),
    read: (domain, objectName) => read(domain, objectName, (key) => bucket.object(key)),
    readStream: (domain, objectName) => read(domain, objectName, (key) => bucket.stream(key)),
    sweep: (domain) => bucket.sweep(domain),
    fence: async (domain) => (await bucket.read(domain))?.manifest.fence,
    allowIssuer: (domain, cluster) =>
      change(domain, (base) => base && { ...base.manifest.fence, issuer: namedIssuer(cluster) }),
    async reset(given) {
      const lease = checkLease(given);
      const fence = fenceOf(lease);
      await change(lease.domain, () => fence);
      calls.forget(lease.domain);
    },
  };
}
