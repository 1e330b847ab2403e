/** The client side of the `Form` RPC, which bootstrap uses. Each call has its own short-lived connection. */
import * as grpc from '@grpc/grpc-js';
import { errorMessage } from '../../base/error-message.js';
import type { NodeId } from '../../base/ids.js';
import { handshakeProblemIn, systemErrorIn } from '../../wire/grpc-internals/status-text.js';
import type { MemberAddress } from '../../core/raft/types.js';
import type { FormRequest, FormResponse, Hello, Identity } from '../../core/replica/types.js';
import { decodeFormResponse, encodeFormRequest } from '../../wire/peer/hello.js';
import { asBuffer } from './channel.js';
import type { Platform, Status } from './platform.js';

/** A failed `Form` call. The kind `refused` means that the peer rejected the call or sent an unreadable response. */
export class FormCallError extends Error {
  override readonly name = 'FormCallError';
  readonly node: NodeId;
  readonly kind: 'unreachable' | 'handshake' | 'timedOut' | 'refused' | 'closed';
  /** The message without the peer's name and address. */
  readonly detail: string;

  constructor(peer: MemberAddress, kind: FormCallError['kind'], detail: string) {
    super(`node ${peer.node} at ${peer.peerAddress}: ${detail}`);
    this.node = peer.node;
    this.kind = kind;
    this.detail = detail;
  }
}

/** A `Form` call in flight. */
export interface FormCall {
  /** Rejects only with {@link FormCallError}. */
  readonly response: Promise<FormResponse>;
  /** Cancels the call, which then rejects with the kind `closed`. */
  cancel(): void;
}

/** Builds a request that only asks for the peer's identity. It offers no Genesis record. */
export function identityRequest(self: Hello, unixMs: number): FormRequest {
  return {
    hello: self,
    initialMembersDigest: '',
    unixUs: unixMs * 1_000,
    stateDigest: '',
    genesis: undefined,
    listedDirectory: '',
  };
}

/** Extracts the peer's identity from its response. */
export function identityOf({ hello, repairCause }: FormResponse): Identity {
  const { cluster, incarnation, node, directory, format } = hello;
  const identity = { type: 'answered', cluster, incarnation, node, directory, format } as const;
  return repairCause === undefined ? identity : { ...identity, repairCause };
}

/** Sends a `Form` request to `peer`. `timeoutMs` includes the time to connect. */
export function ask(platform: Platform, peer: MemberAddress, request: FormRequest, timeoutMs: number): FormCall {
  const { promise: response, resolve, reject } = Promise.withResolvers<FormResponse>();
  const cancel = platform.call(
    { peer, method: 'form', bytes: asBuffer(encodeFormRequest(request)), timeoutMs },
    (error, bytes) => {
      if (error !== null) reject(failureOf(peer, error, timeoutMs));
      else {
        try {
          resolve(decodeFormResponse(bytes ?? Buffer.alloc(0)));
        } catch (corrupt) {
          reject(new FormCallError(peer, 'refused', `its response cannot be decoded: ${errorMessage(corrupt)}`));
        }
      }
    },
  );
  return { response, cancel };
}

function failureOf(peer: MemberAddress, error: Status, timeoutMs: number): FormCallError {
  const { code, details } = error;
  const handshake = handshakeProblemIn(details);
  if (handshake !== undefined) return new FormCallError(peer, 'handshake', handshake.why);
  if (code === grpc.status.UNAVAILABLE)
    return new FormCallError(peer, 'unreachable', systemErrorIn(details) ?? details);
  if (code === grpc.status.DEADLINE_EXCEEDED)
    return new FormCallError(peer, 'timedOut', `no response within ${timeoutMs} ms`);
  if (code === grpc.status.CANCELLED) return new FormCallError(peer, 'closed', 'the request was cancelled');
  return new FormCallError(peer, 'refused', `rejected: ${details}`);
}
