/** Encodes and decodes the frames of peer streams (Frame in `peer.proto`). Every decoder throws `CorruptBytes`. */
import type { Frame, InstallSnapshotResponse } from '../../base/generated/internal.js';
import { decodeInternal, EMPTY, encode } from '../codec/message.js';
import * as proto from '../generated/internal.js';

/** The first frame of a stream, which carries only an encoded Hello. */
export function helloFrame(hello: Uint8Array): Uint8Array {
  return encode(proto.Frame, { hello, parts: EMPTY, numbers: EMPTY });
}

/** A frame with one part: an encoded CoreMessage, ForwardedCall, ForwardedResult or chunk. */
export function partFrame(part: Uint8Array): Uint8Array {
  return encode(proto.Frame, { hello: undefined, parts: [part], numbers: EMPTY });
}

/** A ForwardRequest with one cancelled call. */
export function numberFrame(value: number): Uint8Array {
  return encode(proto.Frame, { hello: undefined, parts: EMPTY, numbers: [value] });
}

/** An InstallSnapshotResponse that ends a transfer. */
export function doneFrame(request: number): Uint8Array {
  return encode(proto.InstallSnapshotResponse, { hello: undefined, doneRequest: request });
}

/** An InstallSnapshotResponse that acknowledges a chunk. */
export function chunkArrivedFrame(): Uint8Array {
  return encode(proto.InstallSnapshotResponse, { hello: undefined, doneRequest: undefined, hasChunk: true });
}

/** Splits a frame into its parts, which are views into `bytes`. An error names `what`. */
export function decodeFrame(bytes: Uint8Array, what: string): Frame {
  return decodeInternal(proto.Frame, bytes, what);
}

/** Decodes an InstallSnapshotResponse after the handshake. */
export function decodeSnapshotResponse(bytes: Uint8Array): InstallSnapshotResponse {
  return decodeInternal(proto.InstallSnapshotResponse, bytes, 'snapshot response');
}
