import { assert } from '../../base/assert.js';
import { revertConfigurations, startConfigurations } from './configuration.js';
import { truncateEntries, entriesIn, lastIndexOf, resetLog } from './log.js';
import { emit, type Persistence, type Raft, send } from './state.js';
import type { HardState, Message, SnapshotMeta } from './types.js';

/** Creates the state of an idle disk, on which everything that was restored is durable. */
export function createPersistence(lastIndex: number, term: number): Persistence {
  return {
    seq: 0,
    submittedAt: 0,
    completedAt: 0,
    storedAt: 0,
    inFlight: undefined,
    submittedTo: lastIndex,
    stable: lastIndex,
    durableTerm: term,
    hardChanged: false,
    truncateFrom: undefined,
    install: undefined,
    held: [],
  };
}

/** Sets the term and the vote, which are written atomically. The term never falls, and a vote lasts its whole term. */
export function setHard(raft: Raft, hard: HardState): void {
  const old = raft.hard;
  assert(hard.term >= old.term, () => `the term cannot fall from ${old.term} to ${hard.term}`);
  assert(hard.term > old.term || old.vote === undefined, () => `cannot vote twice in term ${hard.term}`);
  raft.hard = hard;
  raft.persistence.hardChanged = true;
}

/**
 * Truncates the log at `from`. The removed entries stop counting as durable, and so do their copies in the write in
 * flight. Otherwise that write's completion would vouch for replacement entries that are not on disk yet.
 */
export function truncateLog(raft: Raft, from: number): void {
  const { persistence } = raft;
  truncateEntries(raft.log, from, raft.commit);
  revertConfigurations(raft.configurations, from);
  persistence.stable = Math.min(persistence.stable, from - 1);
  if (persistence.inFlight !== undefined) persistence.inFlight.end = Math.min(persistence.inFlight.end, from - 1);
  if (from > persistence.submittedTo) return;
  // The disk has, or will have, entries at and after `from`. The next write removes them first.
  persistence.submittedTo = from - 1;
  persistence.truncateFrom = Math.min(persistence.truncateFrom ?? from, from);
}

/** Switches to a staged snapshot. It replaces the log, the configurations and any pending truncation. */
export function installSnapshot(raft: Raft, meta: SnapshotMeta): void {
  const { persistence } = raft;
  assert(meta.index > raft.commit, () => `a snapshot at ${meta.index} would undo the commit index ${raft.commit}`);
  assert(!isInstalling(raft), () => `a snapshot at ${meta.index} arrived while another one is being installed`);
  resetLog(raft.log, meta);
  raft.configurations = startConfigurations(meta);
  raft.snapshot = meta;
  const before = meta.index - 1;
  persistence.stable = Math.min(persistence.stable, before);
  if (persistence.inFlight !== undefined) persistence.inFlight.end = Math.min(persistence.inFlight.end, before);
  persistence.submittedTo = meta.index;
  persistence.truncateFrom = undefined;
  persistence.install = meta;
}

/** True from the acceptance of a snapshot until the switch to it is durable. */
export function isInstalling(raft: Raft): boolean {
  return raft.persistence.install !== undefined || raft.persistence.inFlight?.install === true;
}

/** Whether any change is waiting for the next write. */
function hasPendingChanges(raft: Raft): boolean {
  const { hardChanged, truncateFrom, install, submittedTo } = raft.persistence;
  return hardChanged || truncateFrom !== undefined || install !== undefined || lastIndexOf(raft.log) > submittedTo;
}

/** Emits the next write if changes are pending and no write is in flight. */
export function flushWrite(raft: Raft): void {
  const { persistence, log } = raft;
  if (persistence.inFlight !== undefined || !hasPendingChanges(raft)) return;
  const end = lastIndexOf(log);
  const { truncateFrom, install, submittedTo } = persistence;
  assert(
    truncateFrom === undefined || truncateFrom === submittedTo + 1,
    () => `the truncation at ${truncateFrom ?? 0} does not follow the last submitted entry ${submittedTo}`,
  );
  persistence.seq++;
  persistence.submittedAt = raft.ticks;
  persistence.inFlight = { seq: persistence.seq, term: raft.hard.term, install: install !== undefined, end };
  const entries = entriesIn(log, submittedTo, end);
  emit(raft, { type: 'persist', write: { seq: persistence.seq, hard: raft.hard, truncateFrom, entries, install } });
  persistence.submittedTo = end;
  persistence.hardChanged = false;
  persistence.truncateFrom = undefined;
  persistence.install = undefined;
}

/** Records that write `seq` is durable. Returns the messages that were waiting for it, in their original order. */
export function completeWrite(raft: Raft, seq: number): readonly Message[] {
  const { persistence } = raft;
  const { inFlight, held } = persistence;
  assert(
    inFlight?.seq === seq,
    () => `write ${seq} is reported durable, but the write in flight is ${inFlight?.seq ?? 'none'}`,
  );
  persistence.inFlight = undefined;
  persistence.completedAt = raft.ticks;
  assert(
    inFlight.end <= lastIndexOf(raft.log),
    () => `entries up to ${inFlight.end} are durable beyond the end of the log`,
  );
  if (inFlight.end > persistence.stable) persistence.storedAt = raft.ticks;
  persistence.stable = inFlight.end;
  persistence.durableTerm = inFlight.term;
  const due = held.findIndex((message) => message.needs > seq);
  const released = held.splice(0, due < 0 ? held.length : due);
  return released.filter((each) => each.term === raft.hard.term).map((each) => refreshed(raft, each.message));
}

/**
 * Sends a message that vouches for durable state. The message waits until all earlier changes are durable, so a crash
 * cannot revoke a vote or an acknowledgement that another node has already counted.
 */
export function sendWhenDurable(raft: Raft, message: Message): void {
  const { persistence } = raft;
  const needs = hasPendingChanges(raft) ? persistence.seq + 1 : persistence.inFlight?.seq;
  if (needs === undefined) send(raft, refreshed(raft, message));
  else persistence.held.push({ needs, term: raft.hard.term, message });
}

/** Sends a message that vouches only for the current term, as soon as that term is durable. */
export function sendWhenTermDurable(raft: Raft, message: Message): void {
  if (raft.persistence.durableTerm === raft.hard.term) send(raft, message);
  else sendWhenDurable(raft, message);
}

/** Updates an append reply, so that it reports the state of the disk at the time of sending. */
function refreshed(raft: Raft, message: Message): Message {
  if (message.type !== 'appendReply') return message;
  const { stable } = raft.persistence;
  const { type, from, to, term, request, result } = message;
  assert(
    result.type === 'conflict' || result.index <= stable,
    () => `cannot acknowledge entry ${result.type === 'matched' ? result.index : 0}: the durable log ends at ${stable}`,
  );
  return { type, from, to, term, request, result, durable: stable, diskLow: raft.diskLow };
}
