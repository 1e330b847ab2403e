/** Uploads a stream of unknown length, one part at a time. */
import { isError } from '../../base/is-error.js';
import { type ClientWith, resending, type S3ObjectName, statusOf } from './client.js';
import type { Source } from './source.js';

export const PART_BYTES = 16 * 2 ** 20;
/** The limit of S3. */
const MAX_PARTS = 10_000;

export const UPLOAD_METHODS = [
  'createMultipartUpload',
  'uploadPart',
  'completeMultipartUpload',
  'abortMultipartUpload',
] as const;

/** Whether a multipart upload was already aborted or completed. */
export function isUploadGone(error: unknown): boolean {
  return isError(error) && error.name === 'NoSuchUpload';
}

/** Stores all of `source` under an unused key. After an error, the caller must delete that key. */
export async function uploadStream(
  client: ClientWith<(typeof UPLOAD_METHODS)[number]>,
  name: S3ObjectName,
  source: Source,
): Promise<void> {
  let part = await source.read(PART_BYTES);
  if (part.length < PART_BYTES) {
    await resending(() => client.putObject({ ...name, Body: part }));
    return;
  }
  // MinIO lists unfinished uploads by exact key, not by prefix, so an empty object shows the key to a sweep. The
  // condition stops a delayed copy of this request from emptying the finished object.
  await resending(() => client.putObject({ ...name, Body: new Uint8Array(), IfNoneMatch: '*' })).catch(
    (error: unknown) => {
      if (statusOf(error) !== 412) throw error;
    },
  );
  const { UploadId: id } = await resending(() => client.createMultipartUpload({ ...name }));
  if (id === undefined) throw new Error(`S3 returned no upload id for ${name.Key}`);
  const upload = { ...name, UploadId: id };
  try {
    const parts: { PartNumber: number; ETag: string | undefined }[] = [];
    for (; part.length > 0; part = await source.read(PART_BYTES)) {
      if (parts.length === MAX_PARTS)
        throw new RangeError(
          `a stream may have at most ${MAX_PARTS * PART_BYTES} bytes: split it into several objects`,
        );
      const input = { ...upload, PartNumber: parts.length + 1, Body: part };
      const { ETag: etag } = await resending(() => client.uploadPart(input));
      parts.push({ PartNumber: input.PartNumber, ETag: etag });
    }
    await resending(() => client.completeMultipartUpload({ ...upload, MultipartUpload: { Parts: parts } }));
  } catch (error) {
    // Leftover parts only cost storage.
    await Promise.allSettled([resending(() => client.abortMultipartUpload(upload))]);
    throw error;
  }
}
