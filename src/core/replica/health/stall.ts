/**
 * A disk is stalled while a write exceeds the maximum election timeout. Such a node does not campaign. While elections back
 * off, a write may take longer, or slow disks would end every campaign. A garbage collection also delays the news that a
 * write has ended.
 */
import { backoff } from '../../raft/backoff.js';
import { keyOf } from '../../raft/member.js';
import { quorumValue, voterSetsOf } from '../../raft/quorum.js';
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect } from '../../raft/types.js';
import { followers, isLeader, membershipOf } from '../../raft/view.js';
import { type Context, log } from '../state.js';
import { clearAlarm, raiseAlarm } from './alarms.js';
import { diskReportOf } from './disk-test.js';
import { pauseMs, pendingWriteMs } from './watchdog.js';

/** Checks whether the oldest write has stalled. Called at each tick. */
export function watchDisk(context: Context): RaftEffect[] {
  const { options, raft } = context;
  const { watchdog } = context.health;
  const limitMs = options.electionMaxMs * backoff(raft) + pauseMs(context);
  const stalled = pendingWriteMs(context) > limitMs;
  if (stalled && !watchdog.stalled) {
    const text = `a write to the disk has taken more than ${limitMs} ms: this node gives way to a faster one until the write completes`;
    raiseAlarm(context, 'stall', text);
  } else if (!stalled && watchdog.stalled) {
    clearAlarm(context, 'stall');
    log(context, 'info', 'the disk responds again');
  }
  watchdog.stalled = stalled;
  const givesWay = stalled && (!isLeader(raft) || othersWriteFaster(context));
  return givesWay === raft.stalled ? [] : step(raft, { type: 'stalled', stalled: givesWay });
}

/** Whether a majority without this leader writes twice as fast. Otherwise an election would be slow, and gain nothing. */
function othersWriteFaster(context: Context): boolean {
  const ownMs = pendingWriteMs(context);
  const faster = followers(context.raft)
    .filter(({ member, active }) => active && 2 * (diskReportOf(context, member)?.writeMs ?? 0) < ownMs)
    .map(({ member }) => keyOf(member));
  const voterSets = voterSetsOf(membershipOf(context.raft).configuration);
  return quorumValue(voterSets, (voter) => Number(faster.includes(voter))) === 1;
}
