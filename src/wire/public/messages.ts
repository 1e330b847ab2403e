/** Encodes and decodes the public API's messages with `@grpc/proto-loader`. The files load once at process start. */
import { loadSync, type MethodDefinition, type ServiceDefinition } from '@grpc/proto-loader';
import protobuf from 'protobufjs';
import { assert } from '../../base/assert.js';
import { PROTO_DIRECTORY } from './proto-path.js';
import type { CallType, RequestMessages, ResponseMessages } from './types.js';

const definition = loadSync(['fencepost/v1/lease.proto', 'fencepost/v1/cluster.proto'], {
  includeDirs: [PROTO_DIRECTORY],
  keepCase: false,
  longs: BigInt,
  enums: String,
  defaults: true,
  oneofs: true,
});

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
  changeMembers: ['ClusterService', 'ChangeMembers'],
  getStateHash: ['ClusterService', 'GetStateHash'],
} as const satisfies Record<CallType, readonly [service: string, method: string]>;

const definitions = new Map(Object.keys(METHODS).map((type) => [type, definitionOf(type as CallType)]));

/** Returns the call's gRPC path, `/package.Service/Method`. */
export function pathOf(type: CallType): string {
  return loaded(type).path;
}

/** Encodes a request message. */
export function encodeRequest<T extends CallType>(type: T, message: RequestMessages[T]): Buffer {
  return loaded(type).requestSerialize(message);
}

/** Decodes a request message. Throws for malformed bytes. */
export function decodeRequest<T extends CallType>(type: T, bytes: Uint8Array): RequestMessages[T] {
  return loaded(type).requestDeserialize(strict(bytes)) as RequestMessages[T];
}

/** Encodes a response message. */
export function encodeResponse<T extends CallType>(type: T, message: ResponseMessages[T]): Buffer {
  return loaded(type).responseSerialize(message);
}

/** Decodes a response message. Throws for malformed bytes. */
export function decodeResponse<T extends CallType>(type: T, bytes: Uint8Array): ResponseMessages[T] {
  return loaded(type).responseDeserialize(strict(bytes)) as ResponseMessages[T];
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
    encodeRequest: (message) => found.requestSerialize(message),
    decodeRequest: (bytes) => found.requestDeserialize(strict(bytes)) as Request,
    encodeResponse: (message) => found.responseSerialize(message),
    decodeResponse: (bytes) => found.responseDeserialize(strict(bytes)) as Response,
  };
}

function loaded(type: CallType): MethodDefinition<object, object> {
  const method = definitions.get(type);
  assert(method !== undefined, () => `no method for the call ${type}`);
  return method;
}

function definitionOf(type: CallType): MethodDefinition<object, object> {
  const [service, method] = METHODS[type];
  return find(service, method);
}

function find(service: string, method: string): MethodDefinition<object, object> {
  // proto-loader's types do not distinguish services from messages. Callers pass only service names.
  const found = (definition[`fencepost.v1.${service}`] as ServiceDefinition | undefined)?.[method];
  assert(found !== undefined, () => `the files in ${PROTO_DIRECTORY} have no method ${service}.${method}`);
  return found;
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

/** proto-loader's decoders pass their argument unchanged to protobufjs, which accepts a reader in place of a Buffer. */
function strict(bytes: Uint8Array): Buffer {
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return new StrictReader(buffer) as unknown as Buffer;
}
