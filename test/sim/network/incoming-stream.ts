import type { Hello } from '../../../src/replica/types.js';
import type { IncomingKind } from '../../../src/transport/incoming.js';
import type { DialOwner } from './dialling.js';
import type { Part } from './part.js';
import type { Stream } from './stream.js';

/** A stream that a peer opened, as the accepting process sees it. */
export class Incoming {
  readonly kind: IncomingKind;
  readonly hello: Hello;
  readonly stream: Stream;
  readonly owner: DialOwner;
  /** The number of parts received since the stream was admitted. */
  frames = 0;
  /** Undefined until the stream is admitted. */
  handler: StreamHandler | undefined;
  closed = false;

  constructor(stream: Stream, hello: Hello, owner: DialOwner) {
    this.kind = stream.kind;
    this.stream = stream;
    this.hello = hello;
    this.owner = owner;
  }

  /** Sends a message back to the dialler. `task` runs in the dialler's process when it arrives. */
  sendBack(task: () => void): void {
    this.stream.send('acceptor', task);
  }
}

/** Handles the parts and the end of an admitted stream. */
export interface StreamHandler {
  frame(part: Part): void;
  /** Is called once. `replaced` is true if the same process has opened a newer stream of the same kind. */
  ended(replaced: boolean): void;
}
