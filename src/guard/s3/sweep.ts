/**
 * Removes the uploads that no run can commit any more.
 *
 * A key is an orphan if a manifest that was read **after the key was listed** does not name it, and has a fence above
 * the key's token. The key's run began before the listing, from a manifest that admitted its token. That manifest has
 * thus been replaced, so the run's conditional write can never succeed. Other runs only add keys of their own. With
 * this order of reads, the rule holds even if `reset` lowers the fence during the sweep.
 */
import { type ClientWith, resending } from './client.js';
import { type Manifest, tokenOfKey } from './manifest.js';
import { isUploadGone } from './multipart.js';

export const SWEEP_METHODS = ['listObjectsV2', 'listMultipartUploads', 'abortMultipartUpload'] as const;
type Client = ClientWith<(typeof SWEEP_METHODS)[number]>;

/** Leaves most of the AWS client's 50 connections to the holder's work. */
const CONCURRENT_DELETES = 16;

/** One sweep of a domain's folder. */
export class Sweep {
  readonly #client: Client;
  readonly #bucket: string;
  readonly #folder: string;
  readonly #readManifest: () => Promise<Manifest | undefined>;
  readonly #removed = { objects: 0, uploads: 0 };

  constructor(client: Client, bucket: string, folder: string, readManifest: () => Promise<Manifest | undefined>) {
    this.#client = client;
    this.#bucket = bucket;
    this.#folder = folder;
    this.#readManifest = readManifest;
  }

  async run(): Promise<{ objects: number; uploads: number }> {
    await this.#abortUploads(this.#folder);
    for (let from = {}; ;) {
      const input = { Bucket: this.#bucket, Prefix: this.#folder, ...from };
      const page = await resending(() => this.#client.listObjectsV2(input));
      const orphans = await this.#orphansAmong(page.Contents);
      while (orphans.length > 0) {
        const batch = orphans.splice(0, CONCURRENT_DELETES);
        await Promise.all(batch.map((each) => this.#delete(each.Key, each.Size)));
      }
      if (page.IsTruncated !== true) return this.#removed;
      from = { ContinuationToken: page.NextContinuationToken };
    }
  }

  async #delete(key: string, size: number | undefined): Promise<void> {
    // On MinIO, the empty object is the only trace of an unfinished upload, so it goes last.
    if (size === 0) await this.#abortUploads(key);
    await resending(() => this.#client.deleteObject({ Bucket: this.#bucket, Key: key }));
    this.#removed.objects++;
  }

  async #abortUploads(prefix: string): Promise<void> {
    for (let from = {}; ;) {
      const input = { Bucket: this.#bucket, Prefix: prefix, ...from };
      const page = await resending(() => this.#client.listMultipartUploads(input));
      for (const { Key: key, UploadId: id } of await this.#orphansAmong(page.Uploads)) {
        try {
          await resending(() => this.#client.abortMultipartUpload({ Bucket: this.#bucket, Key: key, UploadId: id }));
          this.#removed.uploads++;
        } catch (error) {
          if (!isUploadGone(error)) throw error;
        }
      }
      if (page.IsTruncated !== true) return;
      from = { KeyMarker: page.NextKeyMarker, UploadIdMarker: page.NextUploadIdMarker };
    }
  }

  async #orphansAmong<T extends { Key?: string | undefined }>(listed: T[] = []): Promise<(T & { Key: string })[]> {
    const manifest = listed.length === 0 ? undefined : await this.#readManifest();
    if (manifest === undefined) return [];
    const named = new Set(manifest.objects.values());
    if ([...named].some((key) => !key.startsWith(this.#folder)))
      throw new Error(
        `the manifest names objects outside ${this.#folder}, so these may be their only copies: put them again`,
      );
    return listed.filter((each): each is T & { Key: string } => {
      if (each.Key === undefined || named.has(each.Key)) return false;
      const token = tokenOfKey(this.#folder, each.Key);
      return token !== undefined && token < manifest.fence.token;
    });
  }
}
