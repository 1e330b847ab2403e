/** The wire form of `BackupService.SaveSnapshot`, for server and client. */
import { streamMessages } from './messages.js';

/** The request for a backup. */
export interface BackupRequest {
  /** Whether the node's latest snapshot will do, however stale it is. */
  readonly local: boolean;
}

/** One part of a backup file. */
export interface BackupPiece {
  readonly data: Uint8Array;
  /** The number of state records that the node has read so far. */
  readonly records: number;
  /** An estimate of the number of state records in the whole backup. */
  readonly estimatedRecords: number;
}

const messages = streamMessages<BackupRequest, BackupPiece>('BackupService', 'SaveSnapshot');

/** `fencepost.v1.BackupService/SaveSnapshot`, as a method definition for grpc-js servers and clients. */
export const SAVE_SNAPSHOT_METHOD = {
  path: messages.path,
  requestStream: false,
  responseStream: true,
  requestSerialize: messages.encodeRequest,
  /** Never throws. Returns an object without `message` if the bytes are malformed. */
  requestDeserialize: (bytes: Buffer): { readonly message?: BackupRequest } => {
    try {
      return { message: messages.decodeRequest(bytes) };
    } catch {
      return {};
    }
  },
  responseSerialize: messages.encodeResponse,
  responseDeserialize: messages.decodeResponse,
} as const;
