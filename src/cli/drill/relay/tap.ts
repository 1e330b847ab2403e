/**
 * Decodes the calls of `LeaseService` that pass a relay. Each copy of the worker has its own relays, which tell the drill
 * who holds a lease, and when its work begins and ends. Holder names cannot, because all copies may use the same one.
 * Bearer tokens cannot either, because a worker that passes its endpoints explicitly sends none.
 */
import { unzipSync } from 'node:zlib';
import { bytesFromJson } from '../../../wire/codec/from-json.js';
import { decode, type MessageType } from '../../../wire/codec/message.js';
import {
  type AcquireRequest,
  type Lease,
  type LeaseRef,
  LeaseService,
  type Operation,
  type OperationResult,
} from '../../../wire/generated/v1.js';

export type { AcquireRequest, Lease, LeaseRef };

/** The worker's side of a relay. It learns of each message before the relay forwards it. */
export interface Listener {
  asked(request: AcquireRequest): void;
  /** `callMs` is the time since the call that got the grant. */
  granted(lease: Lease, callMs: number): void;
  renewed(): void;
  released(lease: LeaseRef): void;
  /** Calls `send`, which writes to the worker, now or later. The order of the calls is kept. */
  deliver(send: () => void): void;
}

/** One whole request or response. */
export interface Message {
  readonly bytes: Buffer;
  readonly json?: boolean;
  readonly compressed?: boolean;
}

/** Takes the messages of one call. */
export interface Tap {
  readonly request: (message: Message) => void;
  readonly response: (message: Message) => void;
}

/** Returns undefined for a method that says nothing about holders. */
export function tapOf(path: string, listener: Listener): Tap | undefined {
  const askedAtMs = new Map<number, number>();
  const onOperation = ({ id = 0, acquire, release }: Partial<Operation>): void => {
    askedAtMs.set(id, performance.now());
    if (acquire !== undefined) listener.asked(acquire);
    if (release?.lease !== undefined) listener.released(release.lease);
  };
  const onResult = ({ id = 0, acquire, renew }: Partial<OperationResult>): void => {
    if (acquire?.granted !== undefined) listener.granted(acquire.granted, performance.now() - (askedAtMs.get(id) ?? 0));
    if (renew !== undefined) listener.renewed();
    askedAtMs.delete(id);
  };
  const { pipeline } = LeaseService;
  if (path === pipeline.path)
    return {
      request: (message) => read(pipeline.request, message)?.operations.forEach(onOperation),
      response: (message) => read(pipeline.response, message)?.results.forEach(onResult),
    };
  const name = (['acquire', 'renew', 'release'] as const).find((each) => LeaseService[each].path === path);
  if (name === undefined) return undefined;
  return {
    request(message) {
      onOperation({ [name]: read<object>(LeaseService[name].request, message) });
    },
    response(message) {
      onResult({ [name]: read<object>(LeaseService[name].response, message) });
    },
  };
}

function read<T extends object>(type: MessageType<T>, { bytes, json, compressed }: Message): T | undefined {
  try {
    const plain = compressed === true ? unzipSync(bytes) : bytes;
    return decode(type, json === true ? bytesFromJson(type, JSON.parse(plain.toString().trim())) : plain);
  } catch {
    // The node tells the worker what is wrong with a malformed request.
    return undefined;
  }
}
