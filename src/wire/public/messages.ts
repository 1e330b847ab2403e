/** Encodes and decodes the public API's messages with `protobufjs`, in the form that `types.ts` describes. */
import protobuf from 'protobufjs';
import { assert } from '../../base/assert.js';
import { DESCRIPTOR } from './descriptor.js';
import type { CallType, RequestMessages, ResponseMessages } from './types.js';

/** The types and services of the public API. */
export const PUBLIC_ROOT = protobuf.Root.fromJSON(DESCRIPTOR);

const CONVERSION: protobuf.IConversionOptions = { longs: BigInt, enums: String, defaults: true, oneofs: true };

/** A method's gRPC path and message types. */
interface Method {
  readonly path: string;
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
}

/** The service and method of each call, as named in the `.proto` files. */
const METHODS = {
  acquire: ['LeaseService', 'Acquire'],
  renew: ['LeaseService', 'Renew'],
  release: ['LeaseService', 'Release'],
  withdraw: ['LeaseService', 'Withdraw'],
  verify: ['LeaseService', 'Verify'],
  get: ['LeaseService', 'Get'],
  list: ['LeaseService', 'List'],
  getStatus: ['ClusterService', 'GetStatus'],
  transferLeadership: ['ClusterService', 'TransferLeadership'],
  forceRelease: ['ClusterService', 'ForceRelease'],
  changeLimits: ['ClusterService', 'ChangeLimits'],
  changeSemaphore: ['ClusterService', 'ChangeSemaphore'],
  listSemaphores: ['ClusterService', 'ListSemaphores'],
  changeMembers: ['ClusterService', 'ChangeMembers'],
  getStateHash: ['ClusterService', 'GetStateHash'],
} as const satisfies Record<CallType, readonly [service: string, method: string]>;

const definitions = new Map(Object.keys(METHODS).map((type) => [type, definitionOf(type as CallType)]));

/** Returns the call's gRPC path, `/package.Service/Method`. */
export function pathOf(type: CallType): string {
  return loaded(type).path;
}

/** Returns the type of the call's request message. */
export function requestTypeOf(type: CallType): protobuf.Type {
  return loaded(type).request;
}

/** Encodes a request message. */
export function encodeRequest<T extends CallType>(type: T, message: RequestMessages[T]): Buffer {
  return encode(loaded(type).request, message);
}

/** Decodes a request message. Throws for malformed bytes. */
export function decodeRequest<T extends CallType>(type: T, bytes: Uint8Array): RequestMessages[T] {
  return decode(loaded(type).request, bytes) as RequestMessages[T];
}

/** Encodes a response message. */
export function encodeResponse<T extends CallType>(type: T, message: ResponseMessages[T]): Buffer {
  return encode(loaded(type).response, message);
}

/** Decodes a response message. Throws for malformed bytes. */
export function decodeResponse<T extends CallType>(type: T, bytes: Uint8Array): ResponseMessages[T] {
  return decode(loaded(type).response, bytes) as ResponseMessages[T];
}

/** The path and codecs of a server-streaming method. The decoders throw for malformed bytes. */
export interface StreamMessages<Request extends object, Response extends object> {
  readonly path: string;
  readonly encodeRequest: (message: Request) => Buffer;
  readonly decodeRequest: (bytes: Uint8Array) => Request;
  readonly encodeResponse: (message: Response) => Buffer;
  readonly decodeResponse: (bytes: Uint8Array) => Response;
}

/** Looks up a streaming method by its names in the `.proto` files. The message types are not checked. */
export function streamMessages<Request extends object, Response extends object>(
  service: string,
  method: string,
): StreamMessages<Request, Response> {
  const found = find(service, method);
  return {
    path: found.path,
    encodeRequest: (message) => encode(found.request, message),
    decodeRequest: (bytes) => decode(found.request, bytes) as Request,
    encodeResponse: (message) => encode(found.response, message),
    decodeResponse: (bytes) => decode(found.response, bytes) as Response,
  };
}

function loaded(type: CallType): Method {
  const method = definitions.get(type);
  assert(method !== undefined, () => `no method for the call ${type}`);
  return method;
}

function definitionOf(type: CallType): Method {
  const [service, method] = METHODS[type];
  return find(service, method);
}

function find(service: string, method: string): Method {
  const found = PUBLIC_ROOT.lookupService(`fencepost.v1.${service}`).methods[method];
  const request = found?.resolvedRequestType;
  const response = found?.resolvedResponseType;
  assert(request != null && response != null, () => `the descriptor has no method ${service}.${method}`);
  return { path: `/fencepost.v1.${service}/${method}`, request, response };
}

function encode(type: protobuf.Type, message: object): Buffer {
  // In Node.js, the writer returns a Buffer.
  return type.encode(type.fromObject(message)).finish() as Buffer;
}

function decode(type: protobuf.Type, bytes: Uint8Array): unknown {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return type.toObject(type.decode(new StrictReader(buffer)), CONVERSION);
}

/**
 * Rejects a string that extends past the end of the input. protobufjs throws for other field types but silently
 * truncates a string, which could turn the name `domain` into `d`.
 */
export class StrictReader extends protobuf.BufferReader {
  override string(): string {
    const start = this.pos;
    const length = this.uint32();
    if (length > this.len - this.pos) throw new RangeError('a string extends past the end of the message');
    this.pos = start;
    return super.string();
  }
}
