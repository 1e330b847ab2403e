import { Metadata } from '@grpc/grpc-js';
import { type Rejection, statusOf } from '../admission/call.js';

/** Converts an error to the status with which grpc-js ends a call. */
export function grpcError(error: Rejection): { code: number; details: string; metadata: Metadata } {
  const { code, message, trailers } = statusOf(error);
  const metadata = new Metadata();
  for (const [key, value] of trailers) metadata.set(key, typeof value === 'string' ? value : Buffer.from(value));
  return { code, details: message, metadata };
}
