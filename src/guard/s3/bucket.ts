/** The S3 guard's access to its bucket: data objects, and the conditional replacement of a manifest. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { decodeManifest, encodeManifest, folderOf, KEPT_WRITES, type Manifest } from './manifest.js';

/** The part of an S3 client that the guard uses. The class `S3` of `@aws-sdk/client-s3` 3 implements it. */
export interface S3Client {
  /** Reads an object. Rejects with an error named `NoSuchKey` if the object does not exist. */
  getObject(input: S3ObjectName): Promise<{
    readonly Body?: { transformToByteArray(): Promise<Uint8Array> } | undefined;
    readonly ETag?: string | undefined;
  }>;
  /** Writes an object, conditionally if the input has `IfMatch` or `IfNoneMatch`. */
  putObject(input: S3PutInput): Promise<unknown>;
  /** Deletes an object. Succeeds even if the object does not exist. */
  deleteObject(input: S3ObjectName): Promise<unknown>;
}

/** The location of an S3 object. */
export interface S3ObjectName {
  /** The name of the bucket. */
  readonly Bucket: string;
  /** The full key, including the guard's prefix. */
  readonly Key: string;
}

/** The input of a PutObject request. */
export interface S3PutInput extends S3ObjectName {
  /** The content of the object. */
  readonly Body: Uint8Array;
  /** Writes only if the existing object has this ETag. */
  readonly IfMatch?: string;
  /** If `*`, writes only if the object does not exist. */
  readonly IfNoneMatch?: string;
}

/** A manifest and the ETag with which it was read. */
export interface Version {
  readonly manifest: Manifest;
  readonly etag: string;
}

/** A manifest to be written. {@link Bucket.replace} adds the write ids. */
export type NextManifest = Omit<Manifest, 'writes'>;

/** Another writer replaced the manifest first, so this write was not applied. The whole operation may be retried. */
export interface Superseded {
  readonly status: 'again';
  readonly cause: unknown;
  readonly last: false;
}

/** Maximum number of times that one replacement is sent while S3 reports a conflicting request (409). */
const MAX_SENDS = 5;
const PAUSE_MS = 20;

const MANIFEST_DELETED_ADVICE =
  'its fence is gone, and a stale holder could recreate it. Restore the manifest, or stop all writers and call reset ' +
  'with the most recently granted lease';

export class Bucket {
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #prefix: string;
  #probed: Promise<void> | undefined;

  constructor(client: S3Client, bucket: string, prefix: string) {
    this.#client = client;
    this.#bucket = bucket;
    this.#prefix = prefix;
  }

  /** Returns a unique key for a data object. Keys are never reused. */
  newKey(domain: string, token: bigint): string {
    return `${folderOf(this.#prefix, domain)}${token}/${randomUUID()}`;
  }

  /** Reads the manifest of a domain. Returns undefined if the domain has none. */
  async read(domain: string): Promise<Version | undefined> {
    const key = this.#manifestKey(domain);
    const found = await this.#get(key);
    if (found === undefined) return undefined;
    if (found.etag === undefined) throw new Error(`S3 returned no ETag for ${key}`);
    return { manifest: decodeManifest(domain, key, found.bytes), etag: found.etag };
  }

  /** Reads a data object. Returns undefined if it does not exist. */
  async object(key: string): Promise<Uint8Array | undefined> {
    return (await this.#get(key))?.bytes;
  }

  async put(key: string, body: Uint8Array): Promise<void> {
    await this.#client.putObject({ Bucket: this.#bucket, Key: key, Body: body });
  }

  /** Deletes unreferenced objects. Failures are ignored, because a leftover object only costs storage. */
  async discard(keys: Iterable<string>): Promise<void> {
    const removed = [...keys].map((key) => this.#client.deleteObject({ Bucket: this.#bucket, Key: key }));
    await Promise.allSettled(removed);
  }

  /**
   * Replaces the manifest with `next` if the stored manifest is still `base`.
   *
   * An error does not prove that the write failed: if the client resends a request whose response was lost, the second
   * copy conflicts with the first. So after any error this method rereads the manifest and looks for its own write id.
   * Throws if the result is unknown, and rethrows the error if S3 definitely rejected the request.
   */
  async replace(domain: string, base: Version | undefined, next: NextManifest): Promise<undefined | Superseded> {
    await this.#probe();
    const id = randomUUID();
    const writes = [id, ...(base?.manifest.writes ?? [])].slice(0, KEPT_WRITES);
    const input = {
      Bucket: this.#bucket,
      Key: this.#manifestKey(domain),
      Body: encodeManifest(domain, { ...next, writes }),
      ...(base === undefined ? { IfNoneMatch: '*' } : { IfMatch: base.etag }),
    };
    for (let sends = 1; ; sends++) {
      try {
        await this.#client.putObject(input);
        return undefined;
      } catch (cause) {
        const found = await this.#afterFailure(domain, cause);
        if (found?.manifest.writes.includes(id) === true) return undefined;
        if (found === undefined && base !== undefined) {
          throw new Error(`the manifest of ${domain} was deleted: ${MANIFEST_DELETED_ADVICE}`, { cause });
        }
        if (found?.etag === base?.etag) {
          // Resending the identical request is safe: the condition lets at most one copy succeed.
          if (statusOf(cause) !== 409 || sends === MAX_SENDS) throw replacementError(domain, cause);
        } else if (listsAllWritesSince(found, base)) return { status: 'again', cause, last: false };
        else throw replacementError(domain, cause);
      }
      await sleep(Math.random() * PAUSE_MS * sends);
    }
  }

  async #afterFailure(domain: string, cause: unknown): Promise<Version | undefined> {
    try {
      return await this.read(domain);
    } catch {
      throw replacementError(domain, cause);
    }
  }

  async #get(key: string): Promise<{ readonly bytes: Uint8Array; readonly etag: string | undefined } | undefined> {
    try {
      const { Body: body, ETag: etag } = await this.#client.getObject({ Bucket: this.#bucket, Key: key });
      return { bytes: (await body?.transformToByteArray()) ?? new Uint8Array(), etag };
    } catch (error) {
      // Test the name, not the status: a missing bucket is also a 404 and must not look like a missing object.
      if (error instanceof Error && error.name === 'NoSuchKey') return undefined;
      throw error;
    }
  }

  #manifestKey(domain: string): string {
    return `${folderOf(this.#prefix, domain)}manifest.json`;
  }

  /** Some S3-compatible stores silently ignore conditions, which would disable the guard. The check runs once. */
  #probe(): Promise<void> {
    this.#probed ??= this.#tryConditions().catch((error: unknown) => {
      this.#probed = undefined;
      throw error;
    });
    return this.#probed;
  }

  async #tryConditions(): Promise<void> {
    const probe = { Bucket: this.#bucket, Key: `${this.#prefix}fencepost-probe`, Body: new Uint8Array() };
    const isRejected = async (condition: Pick<S3PutInput, 'IfMatch' | 'IfNoneMatch'>): Promise<boolean> => {
      try {
        await this.#client.putObject({ ...probe, ...condition });
        return false;
      } catch (error) {
        if ([409, 412].includes(statusOf(error) ?? 0)) return true;
        throw error;
      }
    };
    await isRejected({ IfNoneMatch: '*' });
    const ignored = [
      ...((await isRejected({ IfNoneMatch: '*' })) ? [] : ['If-None-Match: *']),
      ...((await isRejected({ IfMatch: '"00000000000000000000000000000000"' })) ? [] : ['If-Match']),
    ];
    if (ignored.length === 0) return;
    throw new Error(
      `the store of bucket ${this.#bucket} ignores ${ignored.join(' and ')} on PutObject, so it cannot be guarded. ` +
        'Use a store that supports conditional writes',
    );
  }
}

/** Whether `found` lists every write since `base`. If so, a write that it does not list was not applied. */
function listsAllWritesSince(found: Version | undefined, base: Version | undefined): boolean {
  if (found === undefined) return false;
  const { writes } = found.manifest;
  const [last] = base?.manifest.writes ?? [];
  return last === undefined ? writes.length < KEPT_WRITES : writes.includes(last);
}

/**
 * Chooses the error for a failed replacement. A rejection proves that nothing was written only if the request was sent
 * once. If the client resent it, an earlier copy may have been applied.
 */
function replacementError(domain: string, cause: unknown): unknown {
  const { httpStatusCode: status, attempts = 1 } = responseMetadataOf(cause);
  const isRejection = status !== undefined && status >= 400 && status < 500 && ![404, 408, 409, 412].includes(status);
  if (isRejection && attempts === 1) return cause;
  return new Error(`the result of replacing the manifest of ${domain} is unknown: read the data before you retry`, {
    cause,
  });
}

/** Returns the HTTP status of a client error, or undefined if no response arrived. */
function statusOf(error: unknown): number | undefined {
  return responseMetadataOf(error).httpStatusCode;
}

/** Returns the HTTP status and the number of attempts that the client recorded in an error. */
function responseMetadataOf(error: unknown): { readonly httpStatusCode?: number; readonly attempts?: number } {
  if (typeof error !== 'object' || error === null || !('$metadata' in error)) return {};
  return error.$metadata ?? {};
}
