/** Encodes and decodes Raft messages (CoreMessage in `peer.proto`). */
import { assert, unreachable } from '../../base/assert.js';
import type { AppendReply, Member, Message, Position } from '../../raft/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { flag, integer, part, variant } from '../codec/fields.js';
import { uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, messageType } from '../codec/schema.js';
import { FieldWriter } from '../codec/writer.js';
import { metaFields, readMember, readMeta } from '../record/configuration.js';
import { readEntries, writeEntries } from './entry.js';
import { scanMessage } from './message-scan.js';

const MESSAGE = messageType('CoreMessage');
const META = messageType('SnapshotMeta');

/** The field numbers of the `body` oneof. */
const BODY: Readonly<Record<Message['type'], number>> = {
  preVote: 4,
  preVoteReply: 5,
  vote: 6,
  voteReply: 7,
  append: 8,
  appendReply: 9,
  heartbeat: 10,
  heartbeatReply: 11,
  installSnapshot: 12,
  timeoutNow: 13,
  notMember: 14,
};

const writer = new FieldWriter();

/** Encodes one message. Streams carry messages in frames; see `frames.ts`. */
export function encodeMessage(message: Message): Uint8Array {
  writer.clear();
  writeMember(1, message.from);
  writeMember(2, message.to);
  writer.integer(3, uint64(message.term, 'term'));
  const body = writer.begin(BODY[message.type]);
  writeBody(message);
  writer.end(body);
  return writer.take();
}

function writeBody(message: Message): void {
  switch (message.type) {
    case 'preVote':
    case 'vote':
      writePosition(1, message.last);
      writer.integer(2, uint64(message.attempt, 'attempt'));
      if (message.type === 'vote') writer.flag(3, message.transfer);
      return;
    case 'preVoteReply':
    case 'voteReply':
      writer.flag(1, message.granted);
      writer.integer(2, uint64(message.attempt, 'attempt'));
      return;
    case 'append':
      assert(
        message.entries[0] === undefined || message.entries[0].index === message.prev.index + 1,
        () => `entries after ${message.prev.index} begin at ${message.entries[0]?.index ?? 0}`,
      );
      writePosition(1, message.prev);
      writeEntries(writer, 2, message.entries);
      writer.integer(3, uint64(message.commit, 'commit'));
      writer.integer(4, uint64(message.request, 'request'));
      return;
    case 'appendReply':
      writer.integer(1, uint64(message.request, 'request'));
      if (message.result.type === 'matched') writer.integer(2, uint64(message.result.index, 'matched'));
      else writePosition(3, message.result.hint);
      writer.integer(4, uint64(message.durable, 'durable'));
      writer.flag(5, message.diskLow);
      return;
    case 'heartbeat':
      writer.integer(1, uint64(message.commit, 'commit'));
      writer.integer(2, uint64(message.round, 'round'));
      return;
    case 'heartbeatReply':
      writer.integer(1, uint64(message.round, 'round'));
      writer.flag(2, message.diskLow);
      writer.integer(3, uint64(message.unixMs ?? 0, 'unixMs'));
      return;
    case 'installSnapshot':
      writer.bytes(1, encodeFields(META, metaFields(message.meta)));
      writer.integer(2, uint64(message.request, 'request'));
      return;
    case 'timeoutNow':
    case 'notMember':
      return;
  }
  unreachable(message);
}

function writeMember(field: number, { node, directory }: Member): void {
  const member = writer.begin(field);
  writer.text(1, node);
  writer.text(2, directory);
  writer.end(member);
}

function writePosition(field: number, { index, term }: Position): void {
  const position = writer.begin(field);
  writer.integer(1, uint64(index, 'index'));
  writer.integer(2, uint64(term, 'term'));
  writer.end(position);
}

/** Decodes one message. Throws {@link CorruptBytes}. Payloads are views into `bytes`, not copies. */
export function decodeMessage(bytes: Uint8Array): Message {
  return scanMessage(bytes) ?? decodeAnyMessage(bytes);
}

/** Decodes one message with `protobufjs`. Throws {@link CorruptBytes}. */
export function decodeAnyMessage(bytes: Uint8Array): Message {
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
    case 'heartbeatReply': {
      const reply = { type, from, to, term, round: integer(body, 'round', what), diskLow: flag(body, 'diskLow', what) };
      const unixMs = integer(body, 'unixMs', what);
      return unixMs === 0 ? reply : { ...reply, unixMs };
    }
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
