/** Decodes the most frequent Raft messages in their plain form. `message.ts` decodes all others, and reports errors. */
import { type DirectoryId, isHexId, isNodeId } from '../../base/ids.js';
import type { Entry, Member, Message } from '../../raft/types.js';
import { FieldScanner } from '../codec/scanner.js';
import { ENTRY_KINDS } from './entry.js';

type BodyScanner = (scanner: FieldScanner, from: Member, to: Member, term: number) => Message | undefined;

/** By their field numbers in the `body` oneof. */
const BODIES: readonly { readonly field: number; readonly scan: BodyScanner }[] = [
  { field: 8, scan: scanAppend },
  { field: 9, scan: scanAppendReply },
  { field: 10, scan: scanHeartbeat },
  { field: 11, scan: scanHeartbeatReply },
];

/**
 * Returns a valid append of commands, a reply that reports a match, a heartbeat or its reply. Returns undefined for any
 * other message.
 */
export function scanMessage(bytes: Uint8Array): Message | undefined {
  const scanner = new FieldScanner(bytes);
  const from = scanMember(scanner, 1);
  const to = scanMember(scanner, 2);
  const term = scanner.uint64(3);
  if (from === undefined || to === undefined) return undefined;
  for (const { field, scan } of BODIES) {
    const outer = scanner.enter(field);
    if (outer === 0) continue;
    const message = scan(scanner, from, to, term);
    scanner.leave(outer);
    return scanner.complete ? message : undefined;
  }
  return undefined;
}

function scanMember(scanner: FieldScanner, field: number): Member | undefined {
  const outer = scanner.enter(field);
  if (outer === 0) return undefined;
  const node = scanner.string(1);
  const directory = scanner.string(2) as DirectoryId;
  scanner.leave(outer);
  return isNodeId(node) && isHexId(directory) ? { node, directory } : undefined;
}

function scanAppend(scanner: FieldScanner, from: Member, to: Member, term: number): Message | undefined {
  const outer = scanner.enter(1);
  if (outer === 0) return undefined;
  const prev = { index: scanner.uint64(1), term: scanner.uint64(2) };
  scanner.leave(outer);
  const entries = scanCommandEntries(scanner, prev.index + 1);
  if (entries === undefined) return undefined;
  return { type: 'append', from, to, term, prev, entries, commit: scanner.uint64(3), request: scanner.uint64(4) };
}

function scanCommandEntries(scanner: FieldScanner, firstIndex: number): readonly Entry[] | undefined {
  const entries: Entry[] = [];
  for (let outer = scanner.enter(2); outer !== 0; outer = scanner.enter(2)) {
    const term = scanner.uint64(1);
    if (ENTRY_KINDS[scanner.uint32(2) - 1] !== 'command') return undefined;
    entries.push({ index: firstIndex + entries.length, term, kind: 'command', payload: scanner.bytes(3) });
    scanner.leave(outer);
  }
  return Number.isSafeInteger(firstIndex + entries.length) ? entries : undefined;
}

function scanAppendReply(scanner: FieldScanner, from: Member, to: Member, term: number): Message | undefined {
  const request = scanner.uint64(1);
  const index = scanner.uint64(2);
  const durable = scanner.uint64(4);
  const diskLow = scanner.uint32(5) !== 0;
  // The scanner also returns 0 for an absent field, and a reply without a result is invalid.
  if (index === 0) return undefined;
  return { type: 'appendReply', from, to, term, request, result: { type: 'matched', index }, durable, diskLow };
}

function scanHeartbeat(scanner: FieldScanner, from: Member, to: Member, term: number): Message {
  return { type: 'heartbeat', from, to, term, commit: scanner.uint64(1), round: scanner.uint64(2) };
}

function scanHeartbeatReply(scanner: FieldScanner, from: Member, to: Member, term: number): Message {
  const round = scanner.uint64(1);
  const diskLow = scanner.uint32(2) !== 0;
  const unixMs = scanner.uint64(3);
  if (unixMs === 0) return { type: 'heartbeatReply', from, to, term, round, diskLow };
  return { type: 'heartbeatReply', from, to, term, round, diskLow, unixMs };
}
