import { Metadata } from '@grpc/grpc-js';
import { failure, type Failure } from '../../base/errors.js';
import { failureToStatus } from '../../wire/public/status.js';

/** The error of a call whose handler threw. The cause goes to the log, and never to the client. */
export const UNEXPECTED = failure('INTERNAL', "an unexpected error occurred; see this node's log");

/** The status with which grpc-js ends a call. */
export interface CallStatus {
  readonly code: number;
  readonly details: string;
  readonly metadata: Metadata;
}

/** Converts a failure to a gRPC status with trailers. */
export function callStatusOf(error: Failure): CallStatus {
  const { code, message, trailers } = failureToStatus(error);
  const metadata = new Metadata();
  for (const [key, value] of trailers) metadata.set(key, typeof value === 'string' ? value : Buffer.from(value));
  return { code, details: message, metadata };
}
