/**
 * Encodes and decodes the records of the state table (`record.proto`). A key is a tag byte followed by a name or a
 * revision, so the records of one kind are adjacent and sort bytewise.
 */
import { assert } from '../../base/assert.js';
import { HOLD_CHECKPOINT_VERSION, MIN_HOLD_VERSION, SEMAPHORE_CHANGE_VERSION } from '../../base/cluster-version.js';
import { domainProblem, leasedDomainProblem } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { withMinHold } from '../../base/min-hold.js';
import type { Revision } from '../../base/revision.js';
import { encodeUtf8 } from '../../base/utf8.js';
import type {
  AcquireTerms,
  CoolDown,
  FinishedRequest,
  Lease,
  RecordKey,
  StateRecord,
  Waiter,
} from '../../lease/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import {
  checkFormat,
  domain,
  enumName,
  enumNumber,
  has,
  integer,
  leasedDomain,
  name,
  type Names,
  part,
  parts,
  positive,
  requestId,
  slotCount,
  text,
  token,
  wellFormed,
  writeWellFormed,
} from '../codec/fields.js';
import { uint32, uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, FORMAT, messageType } from '../codec/schema.js';
import { FieldWriter } from '../codec/writer.js';
import { readHeld } from './command.js';
import { metadataFields, readMetadata, writeMetadata } from './metadata.js';

const DOMAIN_RECORD = messageType('DomainRecord');
const WAITER_RECORD = messageType('WaiterRecord');
const COOL_DOWN_RECORD = messageType('CoolDownRecord');
const SEMAPHORE_RECORD = messageType('SemaphoreRecord');
const FINISHED_RECORD = messageType('FinishedRecord');

/** First bytes of the keys: 'd', 'w', 'c', 'n' and 'f'. */
const TAGS = { domain: 0x64, waiter: 0x77, coolDown: 0x63, semaphore: 0x6e, finished: 0x66 } as const;

/** In the order of their numbers on the wire. */
export const FINISH_REASONS: Names<FinishedRequest['reason']> = [
  'expired',
  'released',
  'withdrawn',
  'force_released',
  'earlier_history',
  'left_queue',
];

const writer = new FieldWriter();

/** Encodes a record's key. */
export function recordKey(key: RecordKey): Uint8Array {
  switch (key.type) {
    case 'domain':
    case 'coolDown':
    case 'semaphore':
      // A tag is an ASCII character.
      return encodeUtf8(String.fromCharCode(TAGS[key.type]) + key.domain);
    case 'waiter':
      return revisionKey(TAGS.waiter, key.queuedAt);
    case 'finished':
      return revisionKey(TAGS.finished, key.lastRevision);
  }
}

/** Whether the record with this encoded key is a batch of finished requests. */
export function isFinishedKey(key: Uint8Array): boolean {
  return key[0] === TAGS.finished;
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
      return leaseBytes(lease);
    }
    case 'waiter': {
      const { queuedAt, waiter } = record;
      assert(queuedAt === waiter.queuedAt, () => `record key ${queuedAt} does not match waiter ${waiter.queuedAt}`);
      return encodeFields(WAITER_RECORD, waiterFields(waiter));
    }
    case 'coolDown': {
      const { domain: key, coolDown } = record;
      assert(key === coolDown.domain, () => `record key ${key} does not match cool-down ${coolDown.domain}`);
      const { since, ms, heldMs, principal } = coolDown;
      return encodeFields(COOL_DOWN_RECORD, {
        format: heldMs === undefined && principal === undefined ? FORMAT : HOLD_CHECKPOINT_VERSION,
        since: uint64(since, 'since'),
        ms: uint64(ms, 'ms'),
        ...(heldMs !== undefined && { heldMs: uint32(heldMs, 'heldMs') }),
        ...(principal !== undefined && { principal: wellFormed(principal, 'principal') }),
      });
    }
    case 'semaphore': {
      const { domain: key, semaphore } = record;
      assert(key === semaphore.name, () => `record key ${key} does not match semaphore ${semaphore.name}`);
      const { minSlots } = semaphore;
      return encodeFields(SEMAPHORE_RECORD, {
        format: minSlots === undefined ? FORMAT : SEMAPHORE_CHANGE_VERSION,
        slots: uint32(semaphore.slots, 'slots'),
        principal: wellFormed(semaphore.principal, 'principal'),
        ...(minSlots !== undefined && { minSlots: uint32(minSlots, 'minSlots') }),
      });
    }
    case 'finished': {
      const last = record.requests.at(-1)?.finishedAt;
      assert(
        last === record.lastRevision,
        () => `finished requests end at ${last ?? 'none'}, but the record key is ${record.lastRevision}`,
      );
      return finishedBytes(record.requests);
    }
  }
}

/** Decodes a record. Throws {@link CorruptBytes} if the key or the value is malformed, or if they do not match. */
export function decodeStateRecord(key: Uint8Array, value: Uint8Array): StateRecord {
  const named = readKey(key);
  switch (named.type) {
    case 'domain': {
      const what = `record of domain ${named.domain}`;
      return {
        type: 'domain',
        domain: named.domain,
        lease: readLease(decodeFields(DOMAIN_RECORD, value, what), named.domain, what),
      };
    }
    case 'waiter': {
      const what = `record of the waiter queued at ${named.queuedAt}`;
      return {
        type: 'waiter',
        queuedAt: named.queuedAt,
        waiter: readWaiter(decodeFields(WAITER_RECORD, value, what), named.queuedAt, what),
      };
    }
    case 'coolDown': {
      const what = `record of the cool-down of ${named.domain}`;
      return {
        type: 'coolDown',
        domain: named.domain,
        coolDown: readCoolDown(decodeFields(COOL_DOWN_RECORD, value, what), named.domain, what),
      };
    }
    case 'semaphore': {
      const what = `record of semaphore ${named.domain}`;
      const fields = decodeFields(SEMAPHORE_RECORD, value, what);
      checkFormat(fields, what, SEMAPHORE_CHANGE_VERSION);
      return {
        type: 'semaphore',
        domain: named.domain,
        semaphore: {
          name: named.domain,
          slots: slotCount(fields, 'slots', what),
          principal: name(fields, 'principal', what),
          ...(has(fields, 'minSlots') && { minSlots: slotCount(fields, 'minSlots', what) }),
        },
      };
    }
    case 'finished':
      return readFinishedRecord(named, value);
  }
}

function readFinishedRecord(named: Extract<RecordKey, { readonly type: 'finished' }>, value: Uint8Array): StateRecord {
  const what = `record of requests finished up to ${named.lastRevision}`;
  const fields = decodeFields(FINISHED_RECORD, value, what);
  checkFormat(fields, what);
  let before = 0;
  const requests = parts(fields, 'requests', what).map((request) => {
    const finished = readFinished(request, what);
    if (finished.finishedAt < before) throw new CorruptBytes(what, 'requests are not in order of their revisions');
    before = finished.finishedAt;
    return finished;
  });
  if (before !== named.lastRevision) throw new CorruptBytes(what, `the last request finished at ${before}`);
  return { type: 'finished', lastRevision: named.lastRevision, requests };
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
  const text = Buffer.from(key.buffer, key.byteOffset + 1, key.length - 1).toString('latin1');
  const problem = problemOf(text);
  if (problem !== undefined) throw new CorruptBytes(KEY, `domain ${problem}`);
  return text as Domain;
}

function revisionKey(tag: number, value: Revision): Uint8Array {
  const out = new Uint8Array(9);
  const view = new DataView(out.buffer);
  const number = uint64(value, 'revision');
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

function readLease(fields: Fields, of: Domain, what: string): Lease {
  checkFormat(fields, what, HOLD_CHECKPOINT_VERSION);
  const lease = withMinHold(
    {
      domain: of,
      token: token(fields, 'token', what),
      requestId: requestId(fields, 'requestId', what),
      holder: name(fields, 'holder', what),
      metadata: readMetadata(fields, what),
      ttlMs: positive(fields, 'ttlMs', what),
      coolDownMs: integer(fields, 'coolDownMs', what),
      grantedAtUnixMs: integer(fields, 'grantedAtUnixMs', what),
      owner: text(fields, 'owner', what),
      principal: name(fields, 'principal', what),
      version: integer(fields, 'version', what),
      checkpointLeftMs: has(fields, 'checkpointLeftMs') ? integer(fields, 'checkpointLeftMs', what) : undefined,
    },
    has(fields, 'minHoldMs') ? positive(fields, 'minHoldMs', what) : undefined,
  );
  return has(fields, 'heldMs') ? { ...lease, ...readHeld(fields, what) } : lease;
}

function formatOf({ minHoldMs }: Lease | Waiter): number {
  return minHoldMs === undefined ? FORMAT : MIN_HOLD_VERSION;
}

function waiterFields(waiter: Waiter): Fields {
  return withMinHold(
    {
      format: formatOf(waiter),
      domain: waiter.domain,
      requestId: waiter.requestId,
      holder: wellFormed(waiter.holder, 'holder'),
      metadata: metadataFields(waiter.metadata),
      ttlMs: uint32(waiter.ttlMs, 'ttlMs'),
      queuedAtUnixMs: uint64(waiter.queuedAtUnixMs, 'queuedAtUnixMs'),
      owner: wellFormed(waiter.owner, 'owner'),
      waitMs: uint32(waiter.waitMs, 'waitMs'),
      coolDownMs: uint32(waiter.coolDownMs, 'coolDownMs'),
      slots: uint32(waiter.slots, 'slots'),
      principal: wellFormed(waiter.principal, 'principal'),
    },
    waiter.minHoldMs,
  );
}

function readWaiter(fields: Fields, queuedAt: Revision, what: string): Waiter {
  checkFormat(fields, what, MIN_HOLD_VERSION);
  return withMinHold(
    {
      domain: domain(fields, 'domain', what),
      queuedAt,
      requestId: requestId(fields, 'requestId', what),
      holder: name(fields, 'holder', what),
      metadata: readMetadata(fields, what),
      ttlMs: positive(fields, 'ttlMs', what),
      coolDownMs: integer(fields, 'coolDownMs', what),
      slots: slotCount(fields, 'slots', what),
      waitMs: positive(fields, 'waitMs', what),
      queuedAtUnixMs: integer(fields, 'queuedAtUnixMs', what),
      owner: text(fields, 'owner', what),
      principal: name(fields, 'principal', what),
    },
    has(fields, 'minHoldMs') ? positive(fields, 'minHoldMs', what) : undefined,
  );
}

function readCoolDown(fields: Fields, of: Domain, what: string): CoolDown {
  checkFormat(fields, what, HOLD_CHECKPOINT_VERSION);
  return {
    domain: of,
    since: token(fields, 'since', what),
    ms: positive(fields, 'ms', what),
    ...readHeld(fields, what),
    ...(has(fields, 'principal') && { principal: name(fields, 'principal', what) }),
  };
}

function readFinished(fields: Fields, what: string): FinishedRequest {
  return {
    requestId: requestId(fields, 'requestId', what),
    domain: leasedDomain(fields, 'domain', what),
    finishedAt: token(fields, 'finishedAt', what),
    token: has(fields, 'token') ? token(fields, 'token', what) : undefined,
    reason: enumName(FINISH_REASONS, fields, 'reason', what),
    by: text(fields, 'by', what),
    note: text(fields, 'note', what),
    owner: text(fields, 'owner', what),
    asked: has(fields, 'asked') ? readAsked(part(fields, 'asked', what), what) : undefined,
  };
}

function readAsked(fields: Fields, what: string): AcquireTerms {
  return {
    ttlMs: positive(fields, 'ttlMs', what),
    holder: name(fields, 'holder', what),
    coolDownMs: integer(fields, 'coolDownMs', what),
    slots: slotCount(fields, 'slots', what),
  };
}

/** Encodes a DomainRecord. This record and FinishedRecord change most often, so their encoders are hand-written. */
function leaseBytes(lease: Lease): Uint8Array {
  writer.clear();
  writer.integer(1, lease.heldMs === undefined ? formatOf(lease) : HOLD_CHECKPOINT_VERSION);
  writer.integer(2, uint64(lease.token, 'token'));
  writer.text(3, lease.requestId);
  writeWellFormed(writer, 4, lease.holder, 'holder');
  writeMetadata(writer, 5, lease.metadata);
  writer.integer(6, uint32(lease.ttlMs, 'ttlMs'));
  writer.integer(7, uint64(lease.grantedAtUnixMs, 'grantedAtUnixMs'));
  writeWellFormed(writer, 8, lease.owner, 'owner');
  writer.integer(9, uint64(lease.version, 'version'));
  if (lease.checkpointLeftMs !== undefined) writer.integer(10, uint64(lease.checkpointLeftMs, 'checkpointLeftMs'));
  writer.integer(11, uint32(lease.coolDownMs, 'coolDownMs'));
  writeWellFormed(writer, 12, lease.principal, 'principal');
  if (lease.minHoldMs !== undefined) writer.integer(13, uint32(lease.minHoldMs, 'minHoldMs'));
  if (lease.heldMs !== undefined) writer.integer(14, uint32(lease.heldMs, 'heldMs'));
  return writer.take();
}

/** Encodes a FinishedRecord. */
function finishedBytes(requests: readonly FinishedRequest[]): Uint8Array {
  writer.clear();
  writer.integer(1, FORMAT);
  for (const request of requests) {
    const one = writer.begin(2);
    writer.text(1, request.requestId);
    writer.text(2, request.domain);
    writer.integer(3, uint64(request.finishedAt, 'finishedAt'));
    if (request.token !== undefined) writer.integer(4, uint64(request.token, 'token'));
    writer.integer(5, enumNumber(FINISH_REASONS, request.reason));
    writeWellFormed(writer, 6, request.by, 'by');
    writeWellFormed(writer, 7, request.note, 'note');
    writeWellFormed(writer, 8, request.owner, 'owner');
    if (request.asked !== undefined) writeAsked(9, request.asked);
    writer.end(one);
  }
  return writer.take();
}

function writeAsked(field: number, { ttlMs, holder, coolDownMs, slots }: AcquireTerms): void {
  const asked = writer.begin(field);
  writer.integer(1, uint32(ttlMs, 'ttlMs'));
  writeWellFormed(writer, 2, holder, 'holder');
  writer.integer(3, uint32(coolDownMs, 'coolDownMs'));
  writer.integer(4, uint32(slots, 'slots'));
  writer.end(asked);
}
