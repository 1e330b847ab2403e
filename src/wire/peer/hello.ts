/** Encodes and decodes the handshake and bootstrap messages of `peer.proto`: Hello, FormRequest and FormResponse. */
import type { FormRequest, FormResponse, Hello } from '../../replica/types.js';
import {
  bootId,
  directoryId,
  flag,
  has,
  incarnation,
  integer,
  name,
  nodeId,
  part,
  positive,
  revision,
  text,
  wellFormed,
} from '../codec/fields.js';
import { uint32, uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, messageType } from '../codec/schema.js';
import { genesisFields, readGenesis } from '../record/genesis.js';

const HELLO = messageType('Hello');
const FORM_REQUEST = messageType('FormRequest');
const FORM_RESPONSE = messageType('FormResponse');

/** Encodes a Hello. A stream carries it in its first frame; see `frames.ts`. */
export function encodeHello(hello: Hello): Uint8Array {
  return encodeFields(HELLO, helloFields(hello));
}

/** Throws `CorruptBytes`. */
export function decodeHello(bytes: Uint8Array): Hello {
  return readHello(decodeFields(HELLO, bytes, 'hello'));
}

/** Encodes a bootstrap probe, which may offer Genesis. */
export function encodeFormRequest(request: FormRequest): Uint8Array {
  return encodeFields(FORM_REQUEST, requestFields(request));
}

/** Throws `CorruptBytes`. */
export function decodeFormRequest(bytes: Uint8Array): FormRequest {
  return readRequest(decodeFields(FORM_REQUEST, bytes, 'form request'), 'form request');
}

/** Encodes the response to a bootstrap probe. */
export function encodeFormResponse(response: FormResponse): Uint8Array {
  return encodeFields(FORM_RESPONSE, { bootstrapping: response.bootstrapping, ...requestFields(response) });
}

/** Throws `CorruptBytes`. */
export function decodeFormResponse(bytes: Uint8Array): FormResponse {
  const what = 'form response';
  const fields = decodeFields(FORM_RESPONSE, bytes, what);
  return { bootstrapping: flag(fields, 'bootstrapping', what), ...readRequest(fields, what) };
}

/** Returns the fields of a nested Hello. */
export function helloFields(hello: Hello): Fields {
  return {
    cluster: wellFormed(hello.cluster, 'cluster'),
    incarnation: hello.incarnation,
    nodeId: hello.node,
    directoryId: hello.directory,
    bootId: hello.boot,
    format: uint32(hello.format, 'format'),
    memoryQuotaBytes: uint64(hello.memoryQuotaBytes ?? 0, 'memoryQuotaBytes'),
  };
}

/** Reads a Hello. It accepts a newer format, so that an upgraded node can still connect. */
export function readHello(fields: Fields): Hello {
  const what = 'hello';
  const memoryQuotaBytes = integer(fields, 'memoryQuotaBytes', what);
  return {
    cluster: name(fields, 'cluster', what),
    incarnation: text(fields, 'incarnation', what) === '' ? '' : incarnation(fields, 'incarnation', what),
    node: nodeId(fields, 'nodeId', what),
    directory: directoryId(fields, 'directoryId', what),
    boot: bootId(fields, 'bootId', what),
    format: positive(fields, 'format', what),
    ...(memoryQuotaBytes > 0 && { memoryQuotaBytes }),
  };
}

function requestFields(request: FormRequest): Fields {
  return {
    hello: helloFields(request.hello),
    initialMembersDigest: wellFormed(request.initialMembersDigest, 'initialMembersDigest'),
    unixUs: uint64(request.unixUs, 'unixUs'),
    stateDigest: wellFormed(request.stateDigest, 'stateDigest'),
    genesis: request.genesis === undefined ? undefined : genesisFields(request.genesis),
    listedDirectoryId: request.listedDirectory,
    ...(request.floor !== undefined && { floor: uint64(request.floor, 'floor') }),
    ...(request.holdMs !== undefined && { holdMs: uint64(request.holdMs, 'holdMs') }),
  };
}

function readRequest(fields: Fields, what: string): FormRequest {
  const [floor, holdMs] = [revision(fields, 'floor', what), integer(fields, 'holdMs', what)];
  return {
    hello: readHello(part(fields, 'hello', what)),
    initialMembersDigest: text(fields, 'initialMembersDigest', what),
    unixUs: integer(fields, 'unixUs', what),
    stateDigest: text(fields, 'stateDigest', what),
    genesis: has(fields, 'genesis') ? readGenesis(part(fields, 'genesis', what)) : undefined,
    listedDirectory:
      text(fields, 'listedDirectoryId', what) === '' ? '' : directoryId(fields, 'listedDirectoryId', what),
    ...(floor > 0 && { floor }),
    ...(holdMs > 0 && { holdMs }),
  };
}
