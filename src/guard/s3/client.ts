/** The S3 guard's view of the AWS client: its methods and its errors. */
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { isError } from '../../base/is-error.js';
import { checkAwsClient } from '../core/aws-client.js';
import { isStream } from './source.js';

/**
 * The part of an S3 client that the guard uses. The class `S3` of `@aws-sdk/client-s3` 3 implements it. That package's
 * class `S3Client` does not, because it has only `send`. Streams and `sweep` need further methods of `S3`, and
 * throw a TypeError that names those which the client lacks.
 */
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

/** Throws a TypeError that says what to pass if `client` is of the wrong kind. */
export function checkClient(client: S3Client): void {
  checkAwsClient(client, {
    guard: 's3Fence',
    methods: ['getObject', 'putObject', 'deleteObject'],
    advice: 'Pass new S3(config) from @aws-sdk/client-s3, not S3Client. Both classes take the same config',
  });
}

interface UploadName extends S3ObjectName {
  UploadId: string | undefined;
}

/** The methods for streams and sweeps. They are not in {@link S3Client}, which programs may implement themselves. */
export interface FurtherMethods {
  createMultipartUpload(input: S3ObjectName): Promise<{ UploadId?: string | undefined }>;
  uploadPart(input: UploadName & { PartNumber: number; Body: Uint8Array }): Promise<{ ETag?: string | undefined }>;
  completeMultipartUpload(
    input: UploadName & { MultipartUpload: { Parts: { PartNumber: number; ETag: string | undefined }[] } },
  ): Promise<unknown>;
  abortMultipartUpload(input: UploadName): Promise<unknown>;
  listObjectsV2(input: { Bucket: string; Prefix: string; ContinuationToken?: string }): Promise<{
    Contents?: { Key?: string | undefined; Size?: number | undefined }[] | undefined;
    IsTruncated?: boolean | undefined;
    NextContinuationToken?: string | undefined;
  }>;
  listMultipartUploads(input: {
    Bucket: string;
    Prefix: string;
    KeyMarker?: string;
    UploadIdMarker?: string;
  }): Promise<{
    Uploads?: { Key?: string | undefined; UploadId?: string | undefined }[] | undefined;
    IsTruncated?: boolean | undefined;
    NextKeyMarker?: string | undefined;
    NextUploadIdMarker?: string | undefined;
  }>;
}

export type ClientWith<M extends keyof FurtherMethods> = S3Client & Pick<FurtherMethods, M>;

/** Returns `client` if it has the `methods` that `feature` needs. Throws a TypeError otherwise. */
export function clientWith<M extends keyof FurtherMethods>(
  client: S3Client,
  methods: readonly M[],
  feature: string,
): ClientWith<M> {
  const advice = `For ${feature}, add them, or pass new S3(config) from @aws-sdk/client-s3`;
  checkAwsClient(client, { guard: 's3Fence', methods, advice });
  return client as ClientWith<M>;
}

/** The content of an object, and the ETag with which it was read. */
export interface StoredObject {
  readonly bytes: Uint8Array;
  readonly etag: string | undefined;
}

const MAX_RESENDS = 6;
/** The pause before the first resend, in which the client can notice its other closed connections. It then doubles. */
const RESEND_PAUSE_MS = 20;

/** Whether the connection was closed before a response arrived. */
export function isConnectionReset(error: unknown): boolean {
  return isError(error) && 'code' in error && (error.code === 'ECONNRESET' || error.code === 'EPIPE');
}

/**
 * Sends a request that is safe to repeat, and sends it again if the connection was closed. MinIO closes a connection
 * without notice after each 412. After a race, the client's own retries can therefore all hit closed connections.
 */
export async function resending<T>(send: () => Promise<T>): Promise<T> {
  for (let resends = 0; ; resends++) {
    try {
      return await send();
    } catch (error) {
      if (!isConnectionReset(error) || resends === MAX_RESENDS) throw error;
    }
    await sleep(RESEND_PAUSE_MS * 2 ** resends);
  }
}

/** Reads an object. Returns undefined if it does not exist. */
export async function getObject(client: S3Client, name: S3ObjectName): Promise<StoredObject | undefined> {
  const found = await requestObject(client, name);
  return found && { bytes: (await found.Body?.transformToByteArray()) ?? new Uint8Array(), etag: found.ETag };
}

/** Opens an object as a stream. Returns undefined if it does not exist. */
export async function openObject(client: S3Client, name: S3ObjectName): Promise<Readable | undefined> {
  const found = await requestObject(client, name);
  if (found === undefined) return undefined;
  const body: unknown = found.Body;
  if (!isStream(body))
    throw new TypeError('the client of s3Fence returned a Body that is not a stream: use get or read with this client');
  const stream = body instanceof Readable ? body : Readable.from(body, { objectMode: false });
  // A connection that breaks before the caller reads must not end the process. The stream keeps its error.
  return stream.on('error', () => undefined);
}

async function requestObject(
  client: S3Client,
  name: S3ObjectName,
): Promise<Awaited<ReturnType<S3Client['getObject']>> | undefined> {
  try {
    return await resending(() => client.getObject(name));
  } catch (error) {
    // Test the name, not the status: a missing bucket is also a 404 and must not look like a missing object.
    if (isError(error) && error.name === 'NoSuchKey') return undefined;
    throw error;
  }
}

/** Returns the HTTP status of a client error, or undefined if no response arrived. */
export function statusOf(error: unknown): number | undefined {
  return responseMetadataOf(error).httpStatusCode;
}

/** Returns the HTTP status and the number of attempts that the client recorded in an error. */
export function responseMetadataOf(error: unknown): { readonly httpStatusCode?: number; readonly attempts?: number } {
  if (typeof error !== 'object' || error === null || !('$metadata' in error)) return {};
  return error.$metadata ?? {};
}
