/** The asking side of forming: one call, on a connection of its own that is closed afterwards. */
import * as grpc from '@grpc/grpc-js';
import { handshakeFaultIn } from '../base/handshake.js';
import type { NodeId } from '../base/ids.js';
import type { MemberAddress } from '../raft/types.js';
import type { FormRequest, FormResponse, Hello, Identity } from '../replica/types.js';
import { decodeFormResponse, encodeFormRequest } from '../wire/peer/hello.js';
import { asBuffer, identity, messageOf, PATHS } from './channel.js';
import { Connection } from './connection.js';
import type { PeerTls } from './peer-tls.js';

/** Why a question while forming got no answer. `refused`: the node was reached and said no; the message has its reason. */
export class AskFailed extends Error {
  override readonly name = 'AskFailed';
  readonly node: NodeId;
  readonly kind: 'unreachable' | 'handshake' | 'timedOut' | 'refused' | 'closed';
  /** The message without whom it is about. */
  readonly detail: string;

  constructor(peer: MemberAddress, kind: AskFailed['kind'], detail: string) {
    super(`node ${peer.node} at ${peer.peerAddress}: ${detail}`);
    this.node = peer.node;
    this.kind = kind;
    this.detail = detail;
  }
}

/** A question under way. */
export interface Ask {
  /** Rejects with {@link AskFailed} only. */
  readonly answer: Promise<FormResponse>;
  /** Ends it: rejects as `closed`. */
  cancel(): void;
}

/** The question who somebody is, asked by a member as which `self` runs. Offers nothing. */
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

/** What an answer says of who gave it. */
export function identityOf({ hello: { cluster, incarnation, node, directory } }: FormResponse): Identity {
  return { type: 'answered', cluster, incarnation, node, directory };
}

/** Asks `peer`; gives up after `timeoutMs`, the connect included. */
export function ask(peer: MemberAddress, request: FormRequest, timeoutMs: number, tls: PeerTls | undefined): Ask {
  const connection = new Connection(peer, tls);
  let cancel: () => void = () => undefined;
  const answer = new Promise<FormResponse>((resolve, reject) => {
    const options = { deadline: Date.now() + timeoutMs };
    const call = connection.client.makeUnaryRequest<Buffer, Buffer>(
      PATHS.form,
      identity,
      identity,
      asBuffer(encodeFormRequest(request)),
      options,
      (error, bytes) => {
        connection.close();
        if (error !== null) reject(failureOf(peer, error, timeoutMs));
        else {
          try {
            resolve(decodeFormResponse(bytes ?? Buffer.alloc(0)));
          } catch (corrupt) {
            reject(new AskFailed(peer, 'refused', `its answer cannot be read: ${messageOf(corrupt)}`));
          }
        }
      },
    );
    cancel = () => {
      call.cancel();
    };
  });
  return {
    answer,
    cancel: () => {
      cancel();
    },
  };
}

function failureOf(peer: MemberAddress, error: grpc.ServiceError, timeoutMs: number): AskFailed {
  const { code, details } = error;
  const handshake = handshakeFaultIn(details);
  if (handshake !== undefined) return new AskFailed(peer, 'handshake', handshake);
  // Of what grpc-js writes around it, the system's name of the error is what tells.
  if (code === grpc.status.UNAVAILABLE)
    return new AskFailed(peer, 'unreachable', /\bE[A-Z_]{3,}\b/.exec(details)?.[0] ?? details);
  if (code === grpc.status.DEADLINE_EXCEEDED)
    return new AskFailed(peer, 'timedOut', `no answer within ${timeoutMs} ms`);
  if (code === grpc.status.CANCELLED) return new AskFailed(peer, 'closed', 'the question was given up');
  return new AskFailed(peer, 'refused', `refused: ${details}`);
}
