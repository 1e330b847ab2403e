/**
 * The gRPC method definitions of the public API, for server and client. Their serializers map bytes to the types of
 * `base/api.ts`. Watch and Pipeline have files of their own.
 */
import type { Call } from '../../base/api.js';
import { decode, encode, type Init, type MessageType } from '../codec/message.js';
import { BackupService, SaveSnapshotRequest, SaveSnapshotResponse } from '../generated/v1.js';
import { decodeRequest } from './elements.js';
import { type CallType, METHODS, type RequestMessages, type WireRequest, type WireResponse } from './messages.js';
import { decodeResponse, readResponse } from './response-decode.js';
import { type PublicResponse, responseOf } from './response-encode.js';

/** A method definition for grpc-js servers and clients. */
export interface PublicMethod {
  readonly path: string;
  readonly request: MessageType;
  readonly response: MessageType;
  readonly requestStream: false;
  readonly responseStream: boolean;
  readonly requestSerialize: (call: Call) => Buffer;
  /** Never throws. A malformed request has no `message`, which `parseRequest` reports. */
  readonly requestDeserialize: (bytes: Uint8Array) => WireRequest;
  readonly responseSerialize: (response: PublicResponse) => Buffer;
  /** Like `responseSerialize`, but returns the message in place of its bytes. */
  readonly toMessage: (response: PublicResponse) => object;
  /** Throws `UnexpectedResponse`. */
  readonly responseDeserialize: (bytes: Uint8Array) => PublicResponse;
}

/** The definition of each call's method. Only Lifeline has a stream of responses. */
export const METHOD_OF = Object.fromEntries(
  Object.entries(METHODS)
    .filter(([type, { responseStream }]) => !responseStream || type === 'lifeline')
    .map(([type]) => [type, methodOf(type as CallType)]),
) as Readonly<Record<CallType, PublicMethod>>;

/** The methods with one response. */
export const UNARY_METHODS = Object.values(METHOD_OF).filter(({ responseStream }) => !responseStream);

/** `fencepost.v1.BackupService/SaveSnapshot`. */
export const SAVE_SNAPSHOT_METHOD = {
  ...BackupService.saveSnapshot,
  requestSerialize: (request: SaveSnapshotRequest) => encode(SaveSnapshotRequest, request),
  requestDeserialize: (bytes: Uint8Array) => decodeRequest(SaveSnapshotRequest, bytes),
  responseSerialize: (piece: SaveSnapshotResponse) => encode(SaveSnapshotResponse, piece),
  responseDeserialize: (bytes: Uint8Array) => decode(SaveSnapshotResponse, bytes),
};

/** Encodes a call as its request message. */
export function encodeCall(call: Call): Buffer {
  return encode(METHOD_OF[call.type].request, requestOf(call));
}

function methodOf(type: CallType): PublicMethod {
  const { request, response }: Pick<PublicMethod, 'request' | 'response'> = METHODS[type];
  return {
    ...METHODS[type],
    requestSerialize: encodeCall,
    // `type` and `message` always match, but the type checker cannot follow that through the union.
    requestDeserialize: (bytes) => ({ type, ...decodeRequest(request, bytes) }) as WireRequest,
    responseSerialize: (given) => encode(response, responseOf(given)),
    toMessage: responseOf,
    responseDeserialize: (bytes) => readResponse({ type, message: decodeResponse(response, bytes) } as WireResponse),
  };
}

/** A node of 0.8.0 returns these parts of its status only on request. */
const WHOLE_STATUS = {
  includeWarnings: true,
  includeInitRun: true,
  includeLimitChecks: true,
  includeStopping: true,
  includeGrantFreeze: true,
  includeVerdicts: true,
  includeBackups: true,
};

/** Builds the request message of a call. Most calls already have the fields of their message. */
function requestOf(call: Call): Init<RequestMessages[Exclude<CallType, 'getStateHash'>]> {
  if (call.type === 'getStateHash') return {};
  if (call.type === 'getStatus') return { ...call, ...WHOLE_STATUS };
  if (call.type === 'list' || call.type === 'listSemaphores' || call.type === 'listSchedules')
    return { ...call, pageToken: call.after };
  if (call.type === 'transferLeadership') return { toNodeId: call.to };
  if (call.type === 'changeMembers') {
    const { change, force } = call;
    return { [change.type]: { ...change, nodeId: change.node }, force };
  }
  if (call.type !== 'changeLimits') return call;
  const { prefixQuotas: quotas } = call.change;
  return { ...call.change, prefixQuotas: quotas && { quotas } };
}
