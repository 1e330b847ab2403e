/**
 * Encodes and decodes the records of the state table (`record.proto`). A key is a tag byte followed by a name or a
 * revision, so the records of one kind are adjacent and sort bytewise.
 */
import { assert, violation } from '../../base/assert.js';
import { domainProblem, leasedDomainProblem } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { plain } from '../../base/plain-bytes.js';
import type { Revision } from '../../base/revision.js';
import type { RecordKey, StateRecord } from '../../core/lease/types.js';
import { asciiString } from '../codec/ascii.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { decodeInternal, pooledEncoder } from '../codec/message.js';
import {
  CoolDownRecord,
  DomainRecord,
  FinishedRecord,
  ScheduleRecord,
  SemaphoreRecord,
  WaiterRecord,
} from '../generated/internal.js';

/** First bytes of the keys: 'd', 'w', 'c', 'n', 's' and 'f'. */
const TAGS = { domain: 0x64, waiter: 0x77, coolDown: 0x63, semaphore: 0x6e, schedule: 0x73, finished: 0x66 } as const;

const encode = pooledEncoder();

/** Encodes a record's key. */
export function recordKey(key: RecordKey): Uint8Array {
  switch (key.type) {
    case 'domain':
    case 'coolDown':
    case 'semaphore':
    case 'schedule':
      // A tag is an ASCII character. `Buffer.from` uses a pool, whereas `TextEncoder` allocates a buffer for each key.
      return plain(Buffer.from(String.fromCharCode(TAGS[key.type]) + key.domain));
    case 'waiter':
      return revisionKey(TAGS.waiter, key.queuedAt);
    case 'finished':
      return revisionKey(TAGS.finished, key.lastRevision);
  }
}

/** Whether the record with this encoded key has this type. */
export function hasType(key: Uint8Array, type: StateRecord['type']): boolean {
  return key[0] === TAGS[type];
}

/** Encodes a record as a key and a value. */
export function encodeStateRecord(record: StateRecord): { key: Uint8Array; value: Uint8Array } {
  return { key: recordKey(record), value: encodeValue(record) };
}

function encodeValue(record: StateRecord): Uint8Array {
  switch (record.type) {
    case 'domain': {
      const { domain: key, lease } = record;
      assert(key === lease.domain, () => `record key ${key} does not match the lease's domain ${lease.domain}`);
      return encode(DomainRecord, lease);
    }
    case 'waiter': {
      const { queuedAt, waiter } = record;
      assert(queuedAt === waiter.queuedAt, () => `record key ${queuedAt} does not match waiter ${waiter.queuedAt}`);
      return encode(WaiterRecord, waiter);
    }
    case 'coolDown': {
      const { domain: key, coolDown } = record;
      assert(key === coolDown.domain, () => `record key ${key} does not match cool-down ${coolDown.domain}`);
      return encode(CoolDownRecord, coolDown);
    }
    case 'semaphore': {
      const { domain: key, semaphore } = record;
      assert(key === semaphore.name, () => `record key ${key} does not match semaphore ${semaphore.name}`);
      return encode(SemaphoreRecord, semaphore);
    }
    case 'schedule': {
      const { domain: key, schedule } = record;
      assert(key === schedule.domain, () => `record key ${key} does not match schedule ${schedule.domain}`);
      return encode(ScheduleRecord, schedule);
    }
    case 'finished': {
      const last = record.requests.at(-1)?.finishedAt;
      assert(
        last === record.lastRevision,
        () => `finished requests end at ${last ?? 'none'}, but the record key is ${record.lastRevision}`,
      );
      return encode(FinishedRecord, record);
    }
  }
}

/** Decodes a record. Throws {@link CorruptBytes} if the key or the value is malformed, or if they do not match. */
export function decodeStateRecord(key: Uint8Array, value: Uint8Array): StateRecord {
  const named = readKey(key);
  const { type } = named;
  switch (type) {
    case 'domain': {
      const { domain } = named;
      const stored = decodeInternal(DomainRecord, value, `record of domain ${domain}`);
      // A spread would copy each of up to a million leases.
      return { type, domain, lease: Object.assign(stored, { domain }) };
    }
    case 'waiter': {
      const { queuedAt } = named;
      const stored = decodeInternal(WaiterRecord, value, `record of the waiter queued at ${queuedAt}`);
      return { type, queuedAt, waiter: Object.assign(stored, { queuedAt }) };
    }
    case 'coolDown': {
      const { domain } = named;
      const stored = decodeInternal(CoolDownRecord, value, `record of the cool-down of ${domain}`);
      return { type, domain, coolDown: { domain, ...stored } };
    }
    case 'semaphore': {
      const { domain } = named;
      const stored = decodeInternal(SemaphoreRecord, value, `record of semaphore ${domain}`);
      return { type, domain, semaphore: { name: domain, ...stored } };
    }
    case 'schedule': {
      const { domain } = named;
      const stored = decodeInternal(ScheduleRecord, value, `record of schedule ${domain}`);
      return { type, domain, schedule: { domain, ...stored } };
    }
    case 'finished':
      return decodeFinished(named.lastRevision, value);
  }
}

function decodeFinished(lastRevision: Revision, value: Uint8Array): StateRecord {
  const what = `record of requests finished up to ${lastRevision}`;
  const { requests } = decodeInternal(FinishedRecord, value, what);
  let before = 0;
  for (const { finishedAt } of requests) {
    if (finishedAt < before) throw new CorruptBytes(what, 'requests are not in order of their revisions');
    before = finishedAt;
  }
  if (before !== lastRevision) throw new CorruptBytes(what, `the last request finished at ${before}`);
  return { type: 'finished', lastRevision, requests };
}

const KEY = 'key of a state record';

function readKey(key: Uint8Array): RecordKey {
  switch (key[0]) {
    case TAGS.domain:
      return { type: 'domain', domain: domainKey(key, leasedDomainProblem) };
    case TAGS.coolDown:
      return { type: 'coolDown', domain: domainKey(key, leasedDomainProblem) };
    case TAGS.semaphore:
      return { type: 'semaphore', domain: domainKey(key, domainProblem) };
    case TAGS.schedule:
      return { type: 'schedule', domain: domainKey(key, domainProblem) };
    case TAGS.waiter:
      return { type: 'waiter', queuedAt: readRevisionKey(key) };
    case TAGS.finished:
      return { type: 'finished', lastRevision: readRevisionKey(key) };
    case undefined:
    default:
      throw new CorruptBytes(KEY, 'has an unknown tag');
  }
}

function domainKey(key: Uint8Array, problemOf: (text: string) => string | undefined): Domain {
  const text = asciiString(key, 1, key.length);
  if (text === undefined) throw new CorruptBytes(KEY, 'domain is too long, or is not ASCII');
  const problem = problemOf(text);
  if (problem !== undefined) throw new CorruptBytes(KEY, `domain ${problem}`);
  return text as Domain;
}

function revisionKey(tag: number, number: Revision): Uint8Array {
  if (!Number.isSafeInteger(number) || number < 0) throw violation`revision ${number} cannot be a key`;
  const out = new Uint8Array(9);
  const view = new DataView(out.buffer);
  view.setUint8(0, tag);
  view.setUint32(1, Math.floor(number / 2 ** 32));
  view.setUint32(5, number >>> 0);
  return out;
}

function readRevisionKey(key: Uint8Array): Revision {
  if (key.length !== 9) throw new CorruptBytes(KEY, 'is not 9 bytes long');
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  const number = view.getUint32(1) * 2 ** 32 + view.getUint32(5);
  if (number === 0 || number > Number.MAX_SAFE_INTEGER) throw new CorruptBytes(KEY, 'revision is 0 or above 2^53 - 1');
  return number as Revision;
}
