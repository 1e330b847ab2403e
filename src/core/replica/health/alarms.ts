/** The alarms in the status of a node. Each lasts until its cause is gone. */
import { sameMember } from '../../raft/member.js';
import type { Member } from '../../raft/types.js';
import { listedMembers } from '../membership/current.js';
import { type Context, log } from '../state.js';

/** A client keeps sending the highest revision that it has seen, so its warning is logged only this often. */
export const REVISION_WARNING_MS = 600_000;

/** Starts the alarm `name` with a warning, or updates its text. */
export function raiseAlarm(context: Context, name: string, text: string): void {
  if (!hasAlarm(context, name)) log(context, 'warn', text);
  context.health.alarms.set(name, text);
}

export function clearAlarm({ health }: Context, name: string): void {
  health.alarms.delete(name);
}

export function hasAlarm({ health }: Context, name: string): boolean {
  return health.alarms.has(name);
}

export function raisedAlarms({ health }: Context): Iterable<string> {
  return health.alarms.values();
}

/** Returns the members that have lost acknowledged entries. */
export function rolledBackMembers({ health }: Context): Member[] {
  return [...health.rolledBack.values()].map(({ member }) => member);
}

/**
 * Reports a member whose log is shorter than it acknowledged. The alarm ends when that directory stops being a member.
 */
export function alarmRolledBack(context: Context, member: Member, acknowledged: number, durable: number): void {
  const text = `the log of ${member.node} ends at ${durable} although it acknowledged ${acknowledged}: it was brought back from a copy; stop it and replace it`;
  context.health.rolledBack.set(member.node, { member, text });
  log(context, 'error', text, { peer: member.node });
}

/**
 * Reports a client that has seen a higher revision than this leader has applied. Committed entries were lost, or the
 * revision comes from another incarnation, or the client invented it. The report is no alarm, because any client could
 * then make the cluster unhealthy.
 */
export function reportRevisionAhead(context: Context, seenRevision: number, by: string): void {
  const { time, lease, health } = context;
  if (time.nowMs < health.nextRevisionWarningAt) return;
  health.nextRevisionWarningAt = time.nowMs + REVISION_WARNING_MS;
  const text =
    `a client has seen revision ${seenRevision}, above ${lease.revision} of this leader: ` +
    'members may have been rolled back to copies (see docs/operations/recovery.md#old-copies-of-the-data-directories), or the revision comes from another incarnation of the cluster';
  log(context, 'warn', text, { by });
}

/** The alarms about lost log entries whose cause still holds. */
export function lostEntryAlarms(context: Context): string[] {
  const members = listedMembers(context);
  return [...context.health.rolledBack.values()]
    .filter(({ member }) => members.some((listed) => sameMember(listed, member)))
    .map(({ text }) => text);
}
