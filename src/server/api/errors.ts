/** Converts a gRPC status to an error of the Connect protocol (https://connectrpc.com/docs/protocol#error-codes). */
import { type DescMessage, fromBinary, type JsonValue, toJson } from '@bufbuild/protobuf';
import type { Any } from '@bufbuild/protobuf/wkt';
import type { Metadata } from '@grpc/grpc-js';
import { assert } from '../../base/assert.js';
import { TRAILER_DETAILS } from '../../wire/public/status.js';
import { schema } from './codec.js';

/** The Connect name and the HTTP status of each gRPC status code that a node returns. */
const CODES: Readonly<Record<number, readonly [name: string, httpStatus: number]>> = {
  3: ['invalid_argument', 400],
  4: ['deadline_exceeded', 504],
  5: ['not_found', 404],
  7: ['permission_denied', 403],
  8: ['resource_exhausted', 429],
  9: ['failed_precondition', 400],
  12: ['unimplemented', 501],
  13: ['internal', 500],
  14: ['unavailable', 503],
  16: ['unauthenticated', 401],
};

/** The status with which a handler fails a call. */
export interface ErrorStatus {
  readonly code: number;
  readonly details: string;
  readonly metadata?: Metadata;
}

/** An error as the Connect protocol sends it. */
export interface ConnectError {
  /** The status of a unary response. */
  readonly httpStatus: number;
  /** The plain-text trailers of gRPC. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: { readonly code: string; readonly message: string; readonly details: readonly JsonValue[] };
}

/** Converts a status. */
export function connectError({ code, details: message, metadata }: ErrorStatus): ConnectError {
  const [name, httpStatus] = CODES[code] ?? ['unknown', 500];
  const { [TRAILER_DETAILS]: status, ...trailers } = metadata?.getMap() ?? {};
  const headers = Object.fromEntries(Object.entries(trailers).map(([key, value]) => [key, String(value)]));
  return {
    httpStatus,
    headers,
    body: { code: name, message, details: status instanceof Buffer ? detailsOf(status) : [] },
  };
}

function detailsOf(status: Buffer): JsonValue[] {
  const { details } = fromBinary(typeOf('google.rpc.Status'), status) as unknown as {
    readonly details: readonly Any[];
  };
  return details.map(({ typeUrl, value }) => {
    const type = typeOf(typeUrl.slice(typeUrl.lastIndexOf('/') + 1));
    return {
      type: type.typeName,
      value: Buffer.from(value).toString('base64').replace(/=+$/, ''),
      debug: toJson(type, fromBinary(type, value)),
    };
  });
}

function typeOf(name: string): DescMessage {
  const type = schema().getMessage(name);
  assert(type !== undefined, () => `the schema has no message ${name}`);
  return type;
}
