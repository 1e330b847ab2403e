/** Tests a store's conditional writes before the S3 guard relies on them. */
import { randomUUID } from 'node:crypto';
import { getObject, resending, type S3Client, type S3ObjectName, type S3PutInput, statusOf } from './client.js';

/** Converts an ETag, as the store returned it, to the value of `If-Match` that the store accepts. */
export type EtagSpelling = (etag: string) => string;

type Condition = Pick<S3PutInput, 'IfMatch' | 'IfNoneMatch'>;
/** The store's response to a write: success, a false condition (412), or a concurrent request (409). */
type PutResult = 'accepted' | 'rejected' | 'conflict';

/** The number of writes that race with one condition. */
const RACERS = 6;
/** The number of races with `If-Match`. A faulty store can pass any single race by chance. */
const RACES = 3;
const WRONG_ETAG = '"00000000000000000000000000000000"';

/**
 * Ceph RGW and DigitalOcean Spaces have rejected their own quoted ETags (https://github.com/block/buzz/issues/3002).
 * The standard spelling comes first.
 */
const SPELLINGS: readonly EtagSpelling[] = [(etag) => etag, (etag) => etag.replaceAll('"', '')];

/** The store accepted several writes whose conditions exclude each other. */
export class NotAtomic extends Error {}

/**
 * Throws unless the store rejects a false condition, accepts a true one, and lets only one of several concurrent writes
 * win. Passing does not prove that conditions are atomic. Returns the spelling of ETags that the store accepts.
 */
export async function probe(client: S3Client, bucket: string, prefix: string): Promise<EtagSpelling> {
  // Each probe has its own object, so that guards which start together do not disturb each other's results.
  const name = { Bucket: bucket, Key: `${prefix}fencepost-probe-${randomUUID()}` };
  try {
    return await new Probe(client, name).run();
  } finally {
    // A leftover object only costs storage.
    await Promise.allSettled([resending(() => client.deleteObject(name))]);
  }
}

class Probe {
  readonly #client: S3Client;
  readonly #name: S3ObjectName;

  constructor(client: S3Client, name: S3ObjectName) {
    this.#client = client;
    this.#name = name;
  }

  async run(): Promise<EtagSpelling> {
    const creators = await this.#race({ IfNoneMatch: '*' });
    // All racers may have lost with a conflict, and the next steps need the object.
    if (creators === 0) await this.#put({});
    await this.#requireRejections();
    this.#requireOneWinner(creators, 'If-None-Match: *');
    const spell = await this.#findSpelling();
    for (let races = 0; races < RACES; races++)
      this.#requireOneWinner(await this.#race({ IfMatch: spell(await this.#etag()) }), 'If-Match');
    return spell;
  }

  async #requireRejections(): Promise<void> {
    const ignored = [
      ...((await this.#put({ IfNoneMatch: '*' })) === 'accepted' ? ['If-None-Match: *'] : []),
      ...((await this.#put({ IfMatch: WRONG_ETAG })) === 'accepted' ? ['If-Match'] : []),
    ];
    if (ignored.length > 0) throw new Error(this.#problem(`ignores ${ignored.join(' and ')} on PutObject`));
  }

  async #findSpelling(): Promise<EtagSpelling> {
    const etag = await this.#etag();
    for (const spell of SPELLINGS) {
      // After a lost response, the client's second copy is rejected although the first was applied.
      if ((await this.#put({ IfMatch: spell(etag) })) !== 'rejected' || (await this.#etag()) !== etag) return spell;
    }
    throw new Error(this.#problem("rejects If-Match with an object's current ETag, both quoted and unquoted"));
  }

  #requireOneWinner(winners: number, header: string): void {
    if (winners <= 1) return;
    const what = `accepted ${winners} of ${RACERS} concurrent writes with the same ${header}. Its conditions are not atomic`;
    throw new NotAtomic(this.#problem(what));
  }

  /** Sends concurrent writes with one condition, and returns how many were accepted. */
  async #race(condition: Condition): Promise<number> {
    const results = await Promise.allSettled(Array.from({ length: RACERS }, () => this.#put(condition)));
    const winners = results.filter((result) => result.status === 'fulfilled' && result.value === 'accepted').length;
    // Some stores throttle concurrent writes to one key, so a loser may fail with any error.
    const failure = results.find((result) => result.status === 'rejected');
    if (winners === 0 && failure !== undefined) throw failure.reason;
    return winners;
  }

  /** Writes unique content, so that the ETag changes. */
  async #put(condition: Condition): Promise<PutResult> {
    try {
      const input = { ...this.#name, Body: new TextEncoder().encode(randomUUID()), ...condition };
      await resending(() => this.#client.putObject(input));
      return 'accepted';
    } catch (error) {
      if (statusOf(error) === 412) return 'rejected';
      if (statusOf(error) === 409) return 'conflict';
      throw error;
    }
  }

  async #etag(): Promise<string> {
    const etag = (await getObject(this.#client, this.#name))?.etag;
    if (etag === undefined) throw new Error(this.#problem('returned no ETag for an object that was just written'));
    return etag;
  }

  #problem(what: string): string {
    return (
      `the store of bucket ${this.#name.Bucket} ${what}, so it cannot be guarded. Nothing was changed. ` +
      'Upgrade the store, or use one that supports atomic conditional writes'
    );
  }
}
