/** Converts a gRPC status to an error of the Connect protocol (https://connectrpc.com/docs/protocol#error-codes). */
import { failure, type Failure } from '../../../base/errors.js';
import { toJson } from '../../../wire/codec/json.js';
import { decode, type MessageType } from '../../../wire/codec/message.js';
import { ErrorInfo, RetryInfo, Status } from '../../../wire/generated/google.js';
import { type CallStatus, failureToStatus, TRAILER_DETAILS } from '../../../wire/public/status.js';

const UNIMPLEMENTED = 12;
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

/** An error as the Connect protocol sends it. */
export interface ConnectError {
  /** The status of a unary response. */
  readonly httpStatus: number;
  /** The plain-text trailers of gRPC. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: { readonly code: string; readonly message: string; readonly details: readonly object[] };
}

/** Returns the error for a request that is not a well-formed call. */
export function invalid(problem: string): Failure {
  return failure('INVALID_REQUEST', problem);
}

/** Like {@link invalid}, for a method or an encoding that the port lacks. The protocol prescribes this code. */
export function unimplemented(problem: string): CallStatus {
  return { ...failureToStatus(invalid(problem)), code: UNIMPLEMENTED };
}

/** Converts a status. */
export function connectError({ code, message, trailers: all }: CallStatus): ConnectError {
  const [name, httpStatus] = CODES[code] ?? ['unknown', 500];
  const { [TRAILER_DETAILS]: status, ...trailers } = Object.fromEntries(all);
  const headers = Object.fromEntries(Object.entries(trailers).map(([key, value]) => [key, String(value)]));
  return {
    httpStatus,
    headers,
    body: { code: name, message, details: typeof status === 'object' ? detailsOf(status) : [] },
  };
}

/** Returns the last message of a stream that fails. */
export function endOfStream({ body, headers }: ConnectError): object {
  return { error: body, metadata: Object.fromEntries(Object.entries(headers).map(([key, value]) => [key, [value]])) };
}

function detailsOf(status: Uint8Array): object[] {
  return decode(Status, status).details.map(({ typeUrl, value }) => {
    const type: MessageType = typeUrl.endsWith(RetryInfo.name) ? RetryInfo : ErrorInfo;
    return {
      type: type.name,
      value: Buffer.from(value).toString('base64').replace(/=+$/, ''),
      debug: toJson(type, decode(type, value)),
    };
  });
}
