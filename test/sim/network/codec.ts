import { assert } from '../../../src/base/assert.js';
import type { Message } from '../../../src/raft/types.js';
import type { FormRequest, FormResponse, Hello, SnapshotChunk } from '../../../src/replica/types.js';
import { decodeChunk } from '../../../src/wire/peer/chunk.js';
import {
  decodeForwardedCall,
  decodeForwardedResult,
  encodeForwardedCall,
  encodeForwardedResult,
  type ForwardedCall,
  type ForwardedResult,
} from '../../../src/wire/peer/forward.js';
import {
  decodeDone,
  decodeFrame,
  doneFrame,
  helloFrame,
  numberFrame,
  partFrame,
} from '../../../src/wire/peer/frames.js';
import {
  decodeFormRequest,
  decodeFormResponse,
  decodeHello,
  encodeFormRequest,
  encodeFormResponse,
  encodeHello,
} from '../../../src/wire/peer/hello.js';
import { decodeMessage, encodeMessage } from '../../../src/wire/peer/message.js';
import { chunkBytes } from '../../support/chunks.js';

/** A value in transit. The receiver calls it to get the value. */
export type Packed<T> = () => T;

/** Packs the values that peers exchange. With codecs a value travels as bytes, and each delivery decodes it again. */
export interface PeerCodec {
  message(message: Message): Packed<Message>;
  call(call: ForwardedCall): Packed<ForwardedCall>;
  cancel(id: number): Packed<number>;
  result(result: ForwardedResult): Packed<ForwardedResult>;
  chunk(chunk: SnapshotChunk): Packed<SnapshotChunk>;
  done(request: number): Packed<number>;
  hello(hello: Hello): Packed<Hello>;
  formRequest(request: FormRequest): Packed<FormRequest>;
  formResponse(response: FormResponse): Packed<FormResponse>;
}

/** Returns the production codecs if `codecs` is true. Otherwise values travel as objects. */
export function createPeerCodec(codecs: boolean): PeerCodec {
  return codecs ? CODED : PLAIN;
}

const plain =
  <T>(value: T): Packed<T> =>
  () =>
    value;

const PLAIN: PeerCodec = {
  message: plain,
  call: plain,
  cancel: plain,
  result: plain,
  chunk: plain,
  done: plain,
  hello: plain,
  formRequest: plain,
  formResponse: plain,
};

const CODED: PeerCodec = {
  message: framed(encodeMessage, decodeMessage),
  call: framed(encodeForwardedCall, decodeForwardedCall),
  cancel: (id) => {
    const frame = numberFrame(id);
    return () => only(decodeFrame(frame, 'forward frame').numbers);
  },
  result: framed(encodeForwardedResult, decodeForwardedResult),
  chunk: framed(chunkBytes, decodeChunk),
  done: (request) => {
    const frame = doneFrame(request);
    return () => only([decodeDone(frame)]);
  },
  hello: (hello) => {
    const frame = helloFrame(encodeHello(hello));
    return () => decodeHello(only([decodeFrame(frame, 'first frame').hello]));
  },
  formRequest: coded(encodeFormRequest, decodeFormRequest),
  formResponse: coded(encodeFormResponse, decodeFormResponse),
};

function coded<T>(encode: (value: T) => Uint8Array, decode: (bytes: Uint8Array) => T): (value: T) => Packed<T> {
  return (value) => {
    const bytes = encode(value);
    return () => decode(bytes);
  };
}

/** Like {@link coded}, but wraps the value as the only part of a frame. */
function framed<T>(encode: (value: T) => Uint8Array, decode: (bytes: Uint8Array) => T): (value: T) => Packed<T> {
  return coded(
    (value) => partFrame(encode(value)),
    (frame) => decode(only(decodeFrame(frame, 'frame').parts)),
  );
}

function only<T>(values: readonly (T | undefined)[]): T {
  const [value] = values;
  assert(value !== undefined && values.length === 1, 'a simulated frame must carry exactly one part');
  return value;
}
