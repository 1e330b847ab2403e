import { Metadata } from '@grpc/grpc-js';
import type { Failure } from '../base/errors.js';
import { failureToStatus } from '../wire/public/status.js';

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
