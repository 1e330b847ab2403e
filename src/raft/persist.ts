import { assert } from '../base/assert.js';
import { revertConfigurations, startConfigurations } from './configuration.js';
import { cutEntries, entriesIn, lastIndexOf, resetLog } from './log.js';
import { emit, type Persistence, type Raft, send } from './state.js';
import type { HardState, Message, SnapshotMeta } from './types.js';

/** Creates the state of an idle disk, on which everything that was restored is durable. */
export function createPersistence(lastIndex: number, term: number): Persistence {
  return {
    seq: 0,
    underWay: undefined,
    handedTo: lastIndex,
    stable: lastIndex,
    durableTerm: term,
    hardChanged: false,
    cutFrom: undefined,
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
export function cutLog(raft: Raft, from: number): void {
  const { persistence } = raft;
  cutEntries(raft.log, from, raft.commit);
  revertConfigurations(raft.configurations, from);
  persistence.stable = Math.min(persistence.stable, from - 1);
  if (persistence.underWay !== undefined) persistence.underWay.end = Math.min(persistence.underWay.end, from - 1);
  if (from > persistence.handedTo) return;
  // The disk has, or will have, entries at and after `from`. The next write removes them first.
  persistence.handedTo = from - 1;
  persistence.cutFrom = Math.min(persistence.cutFrom ?? from, from);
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
  if (persistence.underWay !== undefined) persistence.underWay.end = Math.min(persistence.underWay.end, before);
  persistence.handedTo = meta.index;
  persistence.cutFrom = undefined;
  persistence.install = meta;
}

/** True from the acceptance of a snapshot until the switch to it is durable. */
export function isInstalling(raft: Raft): boolean {
  return raft.persistence.install !== undefined || raft.persistence.underWay?.install === true;
}

/** Whether any change is waiting for the next write. */
function isGathered(raft: Raft): boolean {
  const { hardChanged, cutFrom, install, handedTo } = raft.persistence;
  return hardChanged || cutFrom !== undefined || install !== undefined || lastIndexOf(raft.log) > handedTo;
}

/** Emits the next write if changes are pending and no write is in flight. */
export function settleWrite(raft: Raft): void {
  const { persistence, log } = raft;
  if (persistence.underWay !== undefined || !isGathered(raft)) return;
  const end = lastIndexOf(log);
  const { cutFrom, install, handedTo } = persistence;
  assert(
    cutFrom === undefined || cutFrom === handedTo + 1,
    () => `the truncation at ${cutFrom ?? 0} does not follow the last submitted entry ${handedTo}`,
  );
  persistence.seq++;
  persistence.underWay = { seq: persistence.seq, term: raft.hard.term, install: install !== undefined, end };
  const entries = entriesIn(log, handedTo, end);
  emit(raft, { type: 'persist', write: { seq: persistence.seq, hard: raft.hard, cutFrom, entries, install } });
  persistence.handedTo = end;
  persistence.hardChanged = false;
  persistence.cutFrom = undefined;
  persistence.install = undefined;
}

/** Records that write `seq` is durable. Returns the messages that were waiting for it, in their original order. */
export function completeWrite(raft: Raft, seq: number): readonly Message[] {
  const { persistence } = raft;
  const { underWay, held } = persistence;
  assert(
    underWay?.seq === seq,
    () => `write ${seq} is reported durable, but the write in flight is ${underWay?.seq ?? 'none'}`,
  );
  persistence.underWay = undefined;
  assert(
    underWay.end <= lastIndexOf(raft.log),
    () => `entries up to ${underWay.end} are durable beyond the end of the log`,
  );
  persistence.stable = underWay.end;
  persistence.durableTerm = underWay.term;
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
  const needs = isGathered(raft) ? persistence.seq + 1 : persistence.underWay?.seq;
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
    () => `cannot acknowledge entry ${result.type === 'proved' ? result.index : 0}: the durable log ends at ${stable}`,
  );
  return { type, from, to, term, request, result, durable: stable, diskLow: raft.diskLow };
}
