/**
 * Encodes and decodes the waiters of a GetResponse by hand. A response lists up to 100 waiters with up to 4 096
 * metadata pairs each. The generic codec turns each map into three objects, which blocks the loop for half a second.
 */
import type { GetAnswer, Metadata } from '../../base/api.js';
import { FieldWriter } from '../codec/writer.js';
import { LENGTH_DELIMITED, VARINT } from '../codec/tags.js';
import { StrictReader } from './messages.js';
import { UnexpectedResponse } from './unexpected-response.js';

type Waiters = GetAnswer['waiters'];

// Field numbers in lease.proto.
const RESPONSE_DOMAIN = 2;
const DOMAIN_WAITERS = 5;
const WAITER = { holder: 1, metadata: 2, queuedAtUnixMs: 3 };
const PAIR = { key: 1, value: 2 };

/** Adds `waiters` to an encoded GetResponse that has none. */
export function addWaiters(response: Buffer, waiters: Waiters): Buffer {
  if (waiters.length === 0) return response;
  const writer = new FieldWriter();
  for (const { holder, metadata, queuedAtUnixMs } of waiters) {
    const waiter = writer.begin(DOMAIN_WAITERS);
    writer.text(WAITER.holder, holder);
    for (const [key, value] of metadata) {
      const pair = writer.begin(WAITER.metadata);
      writer.text(PAIR.key, key);
      writer.text(PAIR.value, value);
      writer.end(pair);
    }
    writer.integer(WAITER.queuedAtUnixMs, queuedAtUnixMs);
    writer.end(waiter);
  }
  const encoded = writer.take();
  return replaceField(response, RESPONSE_DOMAIN, (domain) => Buffer.concat([domain, encoded]));
}

/** Splits an encoded GetResponse into its waiters and a response without them. Throws for malformed bytes. */
export function takeWaiters(response: Buffer): { readonly rest: Buffer; readonly waiters: Waiters } {
  const waiters: Waiters[number][] = [];
  const rest = replaceField(response, RESPONSE_DOMAIN, (domain) =>
    replaceField(domain, DOMAIN_WAITERS, (waiter) => {
      waiters.push(readWaiter(waiter));
      return undefined;
    }),
  );
  return { rest, waiters };
}

/** Copies `message`, and maps each nested message in `field` through `replace`. A result of undefined drops it. */
function replaceField(message: Buffer, field: number, replace: (nested: Buffer) => Buffer | undefined): Buffer {
  const reader = new StrictReader(message);
  const parts: Uint8Array[] = [];
  while (reader.pos < reader.len) {
    const start = reader.pos;
    const tag = reader.uint32();
    if (tag >>> 3 !== field) {
      reader.skipType(tag & 7);
      parts.push(message.subarray(start, reader.pos));
      continue;
    }
    const { length } = reader.bytes();
    const replacement = replace(message.subarray(reader.pos - length, reader.pos));
    if (replacement === undefined) continue;
    const writer = new FieldWriter();
    writer.bytes(field, replacement);
    parts.push(writer.take());
  }
  return Buffer.concat(parts);
}

function readWaiter(bytes: Buffer): Waiters[number] {
  const reader = new StrictReader(bytes);
  const metadata: Metadata[number][] = [];
  let holder = '';
  let queuedAtUnixMs = 0;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === tagOf(WAITER.metadata, LENGTH_DELIMITED)) metadata.push(readPair(reader));
    else if (tag === tagOf(WAITER.holder, LENGTH_DELIMITED)) holder = reader.string();
    else if (tag === tagOf(WAITER.queuedAtUnixMs, VARINT)) queuedAtUnixMs = Number(reader.int64());
    else reader.skipType(tag & 7);
  }
  if (queuedAtUnixMs < 0 || !Number.isSafeInteger(queuedAtUnixMs)) {
    throw new UnexpectedResponse('queuedAtUnixMs', `is ${queuedAtUnixMs}, not from 0 to 2^53 - 1`);
  }
  return { holder, metadata: metadata.sort(([left], [right]) => (left < right ? -1 : 1)), queuedAtUnixMs };
}

function readPair(reader: StrictReader): Metadata[number] {
  const end = reader.uint32() + reader.pos;
  let key = '';
  let value = '';
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === tagOf(PAIR.key, LENGTH_DELIMITED)) key = reader.string();
    else if (tag === tagOf(PAIR.value, LENGTH_DELIMITED)) value = reader.string();
    else reader.skipType(tag & 7);
  }
  if (reader.pos !== end) throw new RangeError('a field ends after its metadata pair');
  return [key, value];
}

function tagOf(field: number, wireType: number): number {
  return (field << 3) | wireType;
}
