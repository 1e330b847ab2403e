/**
 * The gRPC method definitions of the public API, for server and client. Their serializers map bytes to the types of
 * `base/api.ts`. Only the methods that this version serves are listed (Pipeline is in `pipeline.ts`). Any other method
 * in the `.proto` files is not registered and fails with UNIMPLEMENTED.
 */
import type { Call, GetAnswer } from '../../base/api.js';
import { elementsProblem } from './elements.js';
import { decodeRequest, decodeResponse, encodeRequest, encodeResponse, pathOf, requestTypeOf } from './messages.js';
import { requestOf } from './request-encode.js';
import { readResponse } from './response-decode.js';
import { type PublicResponse, responseOf } from './response-encode.js';
import type { CallType, WireRequest, WireResponse } from './types.js';
import { UnexpectedResponse } from './unexpected-response.js';
import { addWaiters, takeWaiters } from './waiters.js';
import { WATCH_METHOD } from './watch.js';

/** A unary method definition for grpc-js servers and clients. */
export interface PublicMethod {
  readonly path: string;
  readonly requestStream: false;
  readonly responseStream: false;
  /** A client builds the request with `requestOf(call)`. */
  readonly requestSerialize: (request: WireRequest) => Buffer;
  /** Never throws. A malformed request has no `message`, which `parseRequest` reports. */
  readonly requestDeserialize: (bytes: Buffer) => WireRequest;
  readonly responseSerialize: (response: PublicResponse) => Buffer;
  /** Throws `UnexpectedResponse`. */
  readonly responseDeserialize: (bytes: Buffer) => PublicResponse;
}

/** `fencepost.v1.LeaseService`. */
export const LEASE_SERVICE = {
  Acquire: method('acquire'),
  Renew: method('renew'),
  Release: method('release'),
  Withdraw: method('withdraw'),
  Verify: method('verify'),
  Get: method('get'),
  List: method('list'),
  Watch: WATCH_METHOD,
} as const;

/** `fencepost.v1.ClusterService`. */
export const CLUSTER_SERVICE = {
  GetStatus: method('getStatus'),
  TransferLeadership: method('transferLeadership'),
  ForceRelease: method('forceRelease'),
  ChangeLimits: method('changeLimits'),
  ChangeSemaphore: method('changeSemaphore'),
  ListSemaphores: method('listSemaphores'),
  ChangeMembers: method('changeMembers'),
  GetStateHash: method('getStateHash'),
} as const;

/** The method definition for each call type. */
export const METHOD_OF: Readonly<Record<CallType, PublicMethod>> = {
  acquire: LEASE_SERVICE.Acquire,
  renew: LEASE_SERVICE.Renew,
  release: LEASE_SERVICE.Release,
  withdraw: LEASE_SERVICE.Withdraw,
  verify: LEASE_SERVICE.Verify,
  get: LEASE_SERVICE.Get,
  list: LEASE_SERVICE.List,
  getStatus: CLUSTER_SERVICE.GetStatus,
  transferLeadership: CLUSTER_SERVICE.TransferLeadership,
  forceRelease: CLUSTER_SERVICE.ForceRelease,
  changeLimits: CLUSTER_SERVICE.ChangeLimits,
  changeSemaphore: CLUSTER_SERVICE.ChangeSemaphore,
  listSemaphores: CLUSTER_SERVICE.ListSemaphores,
  changeMembers: CLUSTER_SERVICE.ChangeMembers,
  getStateHash: CLUSTER_SERVICE.GetStateHash,
};

/** Encodes a call as its request message. */
export function encodeCall(call: Call): Buffer {
  return serializeRequest(requestOf(call));
}

function serializeRequest(request: WireRequest): Buffer {
  if (request.message === undefined) throw new TypeError(`the ${request.type} request has no message`);
  return encodeRequest(request.type, request.message);
}

function method(type: CallType): PublicMethod {
  return {
    path: pathOf(type),
    requestStream: false,
    responseStream: false,
    requestSerialize: serializeRequest,
    requestDeserialize: (bytes) => tryDecodeRequest(type, bytes),
    responseSerialize: (response) => {
      const { type: of, message } = responseOf(response);
      const bytes = encodeResponse(of, message);
      return response.answer.type === 'get' ? addWaiters(bytes, response.answer.waiters) : bytes;
    },
    responseDeserialize: (bytes) => {
      try {
        if (type === 'get') return readGetResponse(bytes);
        // `type` and `message` always match, but the type checker cannot follow that through the union.
        return readResponse({ type, message: decodeResponse(type, bytes) } as WireResponse);
      } catch (error) {
        if (error instanceof UnexpectedResponse) throw error;
        throw new UnexpectedResponse('the response', 'is not a valid message', { cause: error });
      }
    },
  };
}

function readGetResponse(bytes: Buffer): PublicResponse {
  const { rest, waiters } = takeWaiters(bytes);
  const response = readResponse({ type: 'get', message: decodeResponse('get', rest) });
  return { ...response, answer: { ...(response.answer as GetAnswer), waiters } };
}

function tryDecodeRequest(type: CallType, bytes: Buffer): WireRequest {
  try {
    const problem = elementsProblem(requestTypeOf(type), bytes);
    if (problem !== undefined) return { type, message: undefined, problem };
    return { type, message: decodeRequest(type, bytes) } as WireRequest;
  } catch {
    return { type, message: undefined };
  }
}
