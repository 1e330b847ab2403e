/** Encodes and decodes the handshake and bootstrap messages of `peer.proto`. Every decoder throws `CorruptBytes`. */
import type { FormRequest, FormResponse, Hello } from '../../core/replica/types.js';
import { decodeInternal, encodeInternal } from '../codec/message.js';
import * as proto from '../generated/internal.js';
import { readGenesis, storedGenesis } from '../record/cluster.js';

/** Encodes a Hello. A stream carries it in its first frame; see `frames.ts`. */
export function encodeHello(hello: Hello): Uint8Array {
  return encodeInternal(proto.Hello, hello);
}

/** Accepts a newer format, so that an upgraded node can still connect. */
export function decodeHello(bytes: Uint8Array): Hello {
  return decodeInternal(proto.Hello, bytes, 'hello');
}

/** Encodes a bootstrap probe, which may offer Genesis. */
export function encodeFormRequest({ genesis, ...request }: FormRequest): Uint8Array {
  return encodeInternal(proto.FormRequest, { ...request, genesis: genesis && storedGenesis(genesis) });
}

/** Decodes a bootstrap probe. */
export function decodeFormRequest(bytes: Uint8Array): FormRequest {
  const { genesis, ...request } = decodeInternal(proto.FormRequest, bytes, 'form request');
  return { ...request, genesis: genesis && readGenesis(genesis) };
}

/** Encodes the response to a bootstrap probe. */
export function encodeFormResponse({ genesis, ...response }: FormResponse): Uint8Array {
  return encodeInternal(proto.FormResponse, { ...response, genesis: genesis && storedGenesis(genesis) });
}

/** Decodes the response to a bootstrap probe. */
export function decodeFormResponse(bytes: Uint8Array): FormResponse {
  const { genesis, ...response } = decodeInternal(proto.FormResponse, bytes, 'form response');
  return { ...response, genesis: genesis && readGenesis(genesis) };
}
