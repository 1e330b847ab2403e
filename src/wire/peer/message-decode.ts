/** Decodes Raft messages (CoreMessage in `peer.proto`). `message-encode.ts` encodes them. */
import type { AppendReply, Message, Position } from '../../raft/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { flag, integer, part, variant } from '../codec/fields.js';
import { decodeFields, type Fields, messageType } from '../codec/schema.js';
import { readMember, readMeta } from '../record/configuration.js';
import { readEntries } from './entry.js';

const MESSAGE = messageType('CoreMessage');

/** Throws {@link CorruptBytes}. Payloads are views into `bytes`, not copies. */
export function decodeMessage(bytes: Uint8Array): Message {
  return readMessage(decodeFields(MESSAGE, bytes, 'message'));
}

/** Validates the fields of a decoded CoreMessage. */
export function readMessage(fields: Fields): Message {
  const type = variant(fields, 'body', 'message');
  const what = `message ${type}`;
  const body = part(fields, type, what);
  const from = readMember(part(fields, 'from', what), what);
  const to = readMember(part(fields, 'to', what), what);
  const term = integer(fields, 'term', what);
  switch (type) {
    case 'preVote':
      return { type, from, to, term, last: readPosition(body, 'last', what), attempt: integer(body, 'attempt', what) };
    case 'preVoteReply':
    case 'voteReply':
      return { type, from, to, term, granted: flag(body, 'granted', what), attempt: integer(body, 'attempt', what) };
    case 'vote':
      return {
        type,
        from,
        to,
        term,
        last: readPosition(body, 'last', what),
        attempt: integer(body, 'attempt', what),
        transfer: flag(body, 'transfer', what),
      };
    case 'append': {
      const prev = readPosition(body, 'prev', what);
      const entries = readEntries(body, prev.index + 1, what);
      const commit = integer(body, 'commit', what);
      return { type, from, to, term, prev, entries, commit, request: integer(body, 'request', what) };
    }
    case 'appendReply':
      return {
        type,
        from,
        to,
        term,
        request: integer(body, 'request', what),
        result: readResult(body, what),
        durable: integer(body, 'durable', what),
        diskLow: flag(body, 'diskLow', what),
      };
    case 'heartbeat':
      return { type, from, to, term, commit: integer(body, 'commit', what), round: integer(body, 'round', what) };
    case 'heartbeatReply':
      return { type, from, to, term, round: integer(body, 'round', what), diskLow: flag(body, 'diskLow', what) };
    case 'installSnapshot':
      return {
        type,
        from,
        to,
        term,
        meta: readMeta(part(body, 'meta', what), what),
        request: integer(body, 'request', what),
      };
    case 'timeoutNow':
    case 'notMember':
      return { type, from, to, term };
    default:
      throw new CorruptBytes(what, 'has a kind that this version does not know');
  }
}

function readResult(body: Fields, what: string): AppendReply['result'] {
  return variant(body, 'result', what) === 'matched'
    ? { type: 'matched', index: integer(body, 'matched', what) }
    : { type: 'conflict', hint: readPosition(body, 'conflict', what) };
}

function readPosition(fields: Fields, field: string, what: string): Position {
  const position = part(fields, field, what);
  return { index: integer(position, 'index', what), term: integer(position, 'term', what) };
}
