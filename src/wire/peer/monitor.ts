/** Encodes and decodes the messages of `monitor.proto`. */
import type { GetStatusAnswer } from '../../base/api.js';
import type { Revision } from '../../base/revision.js';
import type { Hello } from '../../replica/types.js';
import { bytes, integer, name, part, revision } from '../codec/fields.js';
import { uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, messageType } from '../codec/schema.js';
import { decodeResponse } from '../public/messages.js';
import { METHOD_OF } from '../public/methods.js';
import { readStatus } from '../public/response-decode.js';
import { helloFields, readHello } from './hello.js';

const STATUS_REQUEST = messageType('GetMemberStatusRequest');
const STATUS_RESPONSE = messageType('GetMemberStatusResponse');
const HASH_REQUEST = messageType('HashStateRequest');
const HASH_RESPONSE = messageType('HashStateResponse');

/** A member's report about itself. */
export interface MemberReport {
  readonly status: GetStatusAnswer;
  /** The member's software version. */
  readonly version: string;
  /** Names the member's hash function. Only hashes of equal schemes can be compared. */
  readonly hashScheme: string;
}

/** Asks for the hash of the state after the entry at a Raft index. */
export interface HashRequest {
  readonly index: number;
  readonly hashScheme: string;
}

/** The hash of a member's state. */
export interface StateHash {
  readonly revision: Revision;
  /** 16 hex digits. */
  readonly hash: string;
}

/** A message with its sender's identity. */
export type Identified<T> = T & { readonly hello: Hello };

/** Encodes a GetMemberStatusRequest. */
export function encodeStatusRequest(hello: Hello): Uint8Array {
  return encodeFields(STATUS_REQUEST, { hello: helloFields(hello) });
}

/** Returns the caller's identity. Throws `CorruptBytes`. */
export function decodeStatusRequest(encoded: Uint8Array): Hello {
  const what = 'member status request';
  return readHello(part(decodeFields(STATUS_REQUEST, encoded, what), 'hello', what));
}

/** Encodes a GetMemberStatusResponse. */
export function encodeStatusResponse(hello: Hello, { status, version, hashScheme }: MemberReport): Uint8Array {
  return encodeFields(STATUS_RESPONSE, {
    hello: helloFields(hello),
    status: METHOD_OF.getStatus.responseSerialize({ header: undefined, answer: status, version }),
    hashScheme,
  });
}

/** Throws for malformed bytes. */
export function decodeStatusResponse(encoded: Uint8Array): Identified<MemberReport> {
  const what = 'member status response';
  const fields = decodeFields(STATUS_RESPONSE, encoded, what);
  const { answer: status, version } = readStatus(decodeResponse('getStatus', bytes(fields, 'status', what)));
  return {
    hello: readHello(part(fields, 'hello', what)),
    status,
    version,
    hashScheme: name(fields, 'hashScheme', what),
  };
}

/** Encodes a HashStateRequest. */
export function encodeHashRequest(hello: Hello, { index, hashScheme }: HashRequest): Uint8Array {
  return encodeFields(HASH_REQUEST, { hello: helloFields(hello), index: uint64(index, 'index'), hashScheme });
}

/** Throws `CorruptBytes`. */
export function decodeHashRequest(encoded: Uint8Array): Identified<HashRequest> {
  const what = 'state hash request';
  const fields = decodeFields(HASH_REQUEST, encoded, what);
  return {
    hello: readHello(part(fields, 'hello', what)),
    index: integer(fields, 'index', what),
    hashScheme: name(fields, 'hashScheme', what),
  };
}

/** Encodes a HashStateResponse. */
export function encodeHashResponse(hello: Hello, { revision: at, hash }: StateHash): Uint8Array {
  return encodeFields(HASH_RESPONSE, { hello: helloFields(hello), revision: uint64(at, 'revision'), hash });
}

/** Throws `CorruptBytes`. */
export function decodeHashResponse(encoded: Uint8Array): Identified<StateHash> {
  const what = 'state hash response';
  const fields = decodeFields(HASH_RESPONSE, encoded, what);
  return {
    hello: readHello(part(fields, 'hello', what)),
    revision: revision(fields, 'revision', what),
    hash: name(fields, 'hash', what),
  };
}
