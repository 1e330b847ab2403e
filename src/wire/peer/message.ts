/** Encodes and decodes Raft messages (CoreMessage in `peer.proto`). Streams carry them in frames; see `frames.ts`. */
import { violation } from '../../base/assert.js';
import type * as sent from '../../base/generated/internal.js';
import type { AppendReply, Entry, Message } from '../../core/raft/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { decodeInternal, pooledEncoder } from '../codec/message.js';
import { CoreMessage } from '../generated/internal.js';
import { decodeConfiguration } from '../record/cluster.js';

const encode = pooledEncoder();

/** Encodes one message. */
export function encodeMessage(message: Message): Uint8Array {
  return encode(CoreMessage, { from: message.from, to: message.to, term: message.term, body: bodyOf(message) });
}

/** Decodes one message. Throws {@link CorruptBytes}. Payloads are views into `bytes`, not copies. */
export function decodeMessage(bytes: Uint8Array): Message {
  const { from, to, term, body } = decodeInternal(CoreMessage, bytes, 'message');
  if (body.type === 'append') {
    const { type, prev, commit, request, diskTest } = body;
    const append = { type, from, to, term, prev, entries: readEntries(body), commit, request };
    return diskTest === undefined ? append : { ...append, diskTest };
  }
  if (body.type !== 'appendReply') return { from, to, term, ...body };
  const { type, request, durable, diskLow } = body;
  return { type, from, to, term, request, result: readResult(body), durable, diskLow };
}

function bodyOf(message: Message): sent.CoreMessage['body'] {
  if (message.type === 'append') {
    // Indexes are not sent; they follow from the entries' order.
    let next = message.prev.index;
    for (const { index } of message.entries)
      if (index !== ++next) throw violation`expected entry ${next}, found ${index}`;
  }
  if (message.type !== 'appendReply') return message;
  const { type, request, result, durable, diskLow } = message;
  const [matched, conflict] = result.type === 'matched' ? [result.index, undefined] : [undefined, result.hint];
  return { type, request, matched, conflict, durable, diskLow };
}

function readEntries({ prev, entries }: sent.Append): readonly Entry[] {
  if (!Number.isSafeInteger(prev.index + 1 + entries.length))
    throw new CorruptBytes('message append', 'has entries with an index above 2^53 - 1');
  return entries.map(({ term, kind, payload }, at) => {
    const entry = { index: prev.index + 1 + at, term, kind, payload };
    return kind === 'configuration' ? { ...entry, configuration: decodeConfiguration(payload) } : entry;
  });
}

function readResult({ matched, conflict }: sent.AppendReply): AppendReply['result'] {
  if (conflict !== undefined) return { type: 'conflict', hint: conflict };
  if (matched === undefined) throw new CorruptBytes('message appendReply', 'result is not set');
  return { type: 'matched', index: matched };
}
