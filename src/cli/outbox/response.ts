/** Reads the body of a receiver's response, and quotes its start for `outbox status`. */
import { finished } from 'node:stream/promises';
import type { Readable } from 'node:stream';
import { withTimeout } from '../../guard/core/timeout.js';
import type { Webhook } from './webhook.js';

/** A connection is reusable only once its response has been read. A longer or later body costs the connection. */
const BODY_LIMIT = { bytes: 64 * 1024, ms: 1_000 };
/** A delivery waits this long for an unwanted body, because the next one would otherwise open another connection. */
const BODY_WAIT_MS = 100;
const EXCERPT_CHARACTERS = 200;
const EXCERPT_MARK = '; the response starts with: ';
/** A shorter part of a URL, such as `v1`, is no secret, and hiding it would garble the response. */
const MIN_SECRET_LENGTH = 8;

/** Reads the body within its limits. Returns what has arrived, or an empty string if it is not wanted. Never rejects. */
export async function readStart(
  body: Readable,
  { isWanted, leftMs }: { readonly isWanted: boolean; readonly leftMs: number },
): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  body.on('data', (chunk: Buffer) => {
    if (isWanted) chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > BODY_LIMIT.bytes) body.destroy();
  });
  const timer = setTimeout(() => body.destroy(), BODY_LIMIT.ms);
  const read = finished(body).finally(() => {
    clearTimeout(timer);
  });
  // If the attempt timed out during this wait, the response's status and its Retry-After would be lost.
  const waitMs = isWanted ? Math.max(BODY_WAIT_MS, leftMs / 2) : BODY_WAIT_MS;
  await withTimeout(read, waitMs, Error).catch(() => undefined);
  return Buffer.concat(chunks).toString();
}

/** Returns the words to append to a message's error, on one line. */
export function excerptOf(body: string, webhook: Webhook): string {
  // A receiver may repeat the request in its error, and every role of the application can read the result.
  let text = body;
  for (const secret of secretsOf(webhook)) text = text.replaceAll(secret, '…');
  const characters = Array.from(text.replace(/\s+/g, ' ').trim());
  if (characters.length === 0) return '';
  const cut = characters.length > EXCERPT_CHARACTERS ? '…' : '';
  return `${EXCERPT_MARK}${characters.slice(0, EXCERPT_CHARACTERS).join('')}${cut}`;
}

/** Removes the excerpt from an error. A response may have personal data, and logs travel further than the database. */
export function withoutExcerpt(error: string): string {
  return error.split(EXCERPT_MARK)[0] ?? error;
}

/** Returns the longest first, so that a part cannot hide the whole from the search. */
function secretsOf({ url, authorization = '', keys }: Webhook): string[] {
  const { pathname, search, searchParams } = new URL(url);
  const ofUrl = [
    pathname + search,
    pathname,
    ...pathname.split('/'),
    ...searchParams.values(),
    ...search.split(/[?&=]/),
  ];
  const credentials = authorization.replace(/^\S+\s+/, '');
  return [
    ...ofUrl.filter(({ length }) => length >= MIN_SECRET_LENGTH),
    ...keys.map((key) => key.toString('base64')),
    ...(credentials === '' ? [] : [credentials]),
  ].sort((one, other) => other.length - one.length);
}
