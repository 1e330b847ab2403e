/**
 * Tests the members' disks. A quiet cluster writes nothing, so a hung disk would show only when the cluster needs it. The
 * leader therefore numbers a test every few seconds. The number travels like an entry. Each member then syncs a small write, and
 * reports the number in its heartbeat replies.
 *
 * The number is the leader's own time. A reported number thus proves that the member has had a working disk, and both
 * directions of its link, since that time.
 */
import { DISK_TEST_VERSION } from '../../../base/cluster-version.js';
import { ECHO_PAUSE_MS } from '../../../base/verdict.js';
import { keyOf, sameMember } from '../../raft/member.js';
import { step } from '../../raft/raft.js';
import type { Append, HeartbeatReply, Member, Message } from '../../raft/types.js';
import { peerView } from '../peers/state.js';
import type { Context } from '../state.js';
import type { DiskReport } from './state.js';
import { recentWriteMs } from './watchdog.js';

/** Starts the leader's next test, if it is due. */
export function testDisksIfDue(context: Context): void {
  if (context.time.nowMs >= nextDiskTestAt(context)) testDisks(context);
}

export function nextDiskTestAt({ health: { diskTest }, leadership, options }: Context): number {
  if (leadership === undefined || options.diskTestMs === undefined) return Infinity;
  return diskTest.term === leadership.term ? diskTest.asked + options.diskTestMs : -Infinity;
}

/** Starts a test now. Only a leader may call it. */
export function testDisks(context: Context): void {
  startOwnWrite(context, context.raft.hard.term, Math.ceil(context.time.nowMs));
}

function startOwnWrite({ health: { diskTest }, raft, time }: Context, term: number, number: number): void {
  if (diskTest.term !== term || number > diskTest.asked) diskTest.askedAt = time.nowMs;
  if (diskTest.term !== term) {
    diskTest.reports.clear();
    diskTest.pending = diskTest.passed = undefined;
  }
  diskTest.term = term;
  diskTest.asked = number;
  // A later test must not hide that an earlier write never ends, nor keep a slow disk from passing any.
  diskTest.pending ??= { number, seq: raft.persistence.seq + 1 };
  step(raft, { type: 'sync' });
}

/** Records that the log write `seq` is durable. */
export function diskTestWritten(context: Context, seq: number): void {
  const { diskTest } = context.health;
  const { pending } = diskTest;
  if (pending === undefined || seq < pending.seq) return;
  diskTest.passed = pending.number;
  diskTest.pending = undefined;
  if (diskTest.asked > pending.number) startOwnWrite(context, diskTest.term, diskTest.asked);
}

/** Adds the latest test to an append, or this member's result to a heartbeat reply. */
export function withDiskTest(context: Context, message: Message): Message {
  const { diskTest, isDraining } = context.health;
  if (diskTest.term !== message.term) return message;
  if (message.type === 'append')
    return diskTest.reports.get(keyOf(message.to))?.passed === diskTest.asked
      ? message
      : { ...message, diskTest: diskTest.asked };
  if (message.type !== 'heartbeatReply') return message;
  const disk = { passed: diskTest.passed, writeMs: Math.ceil(recentWriteMs(context)), isDraining };
  return { ...message, disk };
}

/** Starts the test that an append asks for. Call it after the Raft core has seen the append. */
export function noteDiskTest(context: Context, { term, diskTest: number }: Append): void {
  const { diskTest } = context.health;
  if (number === undefined || term !== context.raft.hard.term) return;
  if (diskTest.term !== term || number > diskTest.asked) startOwnWrite(context, term, number);
}

/** Whether this member's leader has begun to test it, but the next test is overdue. It may then get no entries either. */
export function missesDiskTests({ health: { diskTest }, options, raft, time }: Readonly<Context>): boolean {
  const limitMs = (options.diskTestMs ?? Infinity) + options.electionMaxMs;
  return diskTest.term === raft.hard.term && time.nowMs - diskTest.askedAt > limitMs;
}

/** Records the result in a reply of the current term. */
export function noteDiskReport(
  { health: { diskTest }, leadership }: Context,
  { from, term, disk }: HeartbeatReply,
): void {
  if (disk === undefined || leadership?.term !== term || diskTest.term !== term) return;
  const key = keyOf(from);
  // A process that has just started knows no result, and replies may be reordered.
  const passed = Math.max(disk.passed ?? -Infinity, diskTest.reports.get(key)?.passed ?? -Infinity);
  diskTest.reports.set(key, { ...disk, passed });
}

/** Returns what the leader knows of a member's disk. Returns undefined if the member takes no tests, as one of 0.8.0. */
export function diskReportOf(context: Context, member: Member): DiskReport | undefined {
  const { health, leadership, options, peers } = context;
  const { diskTest, isDraining } = health;
  if (options.diskTestMs === undefined) return undefined;
  const isOfThisTerm = diskTest.term === leadership?.term;
  if (sameMember(member, options.self)) {
    const passed = (isOfThisTerm ? diskTest.passed : undefined) ?? -Infinity;
    return { passed, writeMs: recentWriteMs(context), isDraining };
  }
  const report = isOfThisTerm ? diskTest.reports.get(keyOf(member)) : undefined;
  const takesTests = (peerView(peers, member.node)?.maxClusterVersion ?? 0) >= DISK_TEST_VERSION;
  return report ?? (takesTests ? { passed: -Infinity, writeMs: 0, isDraining: false } : undefined);
}

/**
 * Returns the time since which the leader knows that `member` syncs writes and exchanges large messages. A path that is
 * still steady has carried an echo within one pause and one timeout. Returns undefined if the member takes no tests.
 */
export function evidenceSince(context: Context, member: Member): number | undefined {
  const { options, peers, time } = context;
  const passed = diskReportOf(context, member)?.passed;
  if (passed === undefined || sameMember(member, options.self)) return passed;
  const isSteady = peerView(peers, member.node)?.path === 'steady';
  return isSteady ? Math.min(passed, time.nowMs - ECHO_PAUSE_MS - options.electionMaxMs) : -Infinity;
}
