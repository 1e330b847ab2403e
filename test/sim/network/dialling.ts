/** The interfaces for opening a stream to a peer. */
import type { NodeId } from '../../../src/base/ids.js';
import type { Message } from '../../../src/raft/types.js';
import type { FormRequest, FormResponse, Hello } from '../../../src/replica/types.js';
import type { IncomingKind } from '../../../src/transport/incoming.js';
import type { ForwardedResult } from '../../../src/wire/peer/forward.js';
import type { PeerCodec, Packed } from './codec.js';
import type { Part } from './part.js';
import type { SimProcess } from './process.js';
import type { Stream } from './stream.js';
import type { Wire } from './wire.js';

/** The callbacks of the end that dialled. */
export interface DialOwner {
  /** The peer has admitted the stream and sent its hello. */
  admitted(hello: Packed<Hello>): void;
  /** On a control stream: a Raft reply from a peer that has no open stream of its own to this node. */
  message?(message: Packed<Message>): void;
  /** On a forward stream: the result of a forwarded call. */
  result?(result: Packed<ForwardedResult>): void;
  /** On a snapshot stream: the transfer with this request number is complete. */
  done?(request: Packed<number>): void;
  /** On a snapshot stream: the peer has read one more chunk. */
  read?(): void;
  /** The peer asks whether this process is alive. */
  challenged?(): void;
  /** The stream has ended, or was never admitted. */
  lost(reason: string): void;
}

/** A stream that was dialled. */
export interface Dialled {
  readonly stream: Stream;
  /** Sends a part. Raft messages are subject to loss, duplication and reordering. */
  send(part: Part): void;
}

/** The result of a connect. An unreachable machine produces no result. */
export type ConnectResult = 'refused' | 'accepted';

/** The operations that the network's components need from it. */
export interface Network {
  readonly wire: Wire;
  readonly codec: PeerCodec;
  /** Opens a stream. `owner` is never called before this returns. */
  dial(process: SimProcess, to: NodeId, kind: IncomingKind, owner: DialOwner): Dialled;
  /** Sends a bootstrap request. `done` gets undefined if no response arrives. Returns a function that cancels it. */
  ask(
    from: NodeId,
    to: NodeId,
    request: FormRequest,
    timeoutMs: number,
    done: (response: FormResponse | undefined) => void,
  ): () => void;
  /** Connects and disconnects again. `done` is never called if the machine is unreachable. */
  tryConnect(from: NodeId, to: NodeId, done: (result: ConnectResult) => void): void;
  /** Ends the run with an internal error that was caught in a promise. */
  raise(error: Error): void;
}
