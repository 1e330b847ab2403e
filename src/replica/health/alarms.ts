/** The alarms in the status of a node. Each lasts until its cause is gone. */
import { ADVANCE_VERSION } from '../../base/cluster-version.js';
import { sameMember } from '../../raft/member.js';
import type { Member } from '../../raft/types.js';
import { listedMembers } from '../membership/current.js';
import { type Context, log } from '../state.js';

/** A client keeps sending the highest revision it has seen, so the alarm lasts while such a client is active. */
export const REVISION_ALARM_MS = 600_000;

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
 * revision comes from another incarnation, or the client invented it. The report is an alarm only at a cluster version
 * without Advances, where nothing else protects the tokens. Otherwise any client could make the cluster unhealthy.
 */
export function reportRevisionAhead(context: Context, seenRevision: number, by: string): void {
  const { time, lease } = context;
  const text =
    `a client has seen revision ${seenRevision}, above ${lease.revision} of this leader: ` +
    'members may have been rolled back to copies (see docs/operations/rollback.md), or the revision comes from another incarnation of the cluster';
  const isAlarm = lease.clusterVersion < ADVANCE_VERSION;
  if (time.nowMs >= (context.health.revisionAhead?.untilMs ?? -Infinity))
    log(context, isAlarm ? 'error' : 'warn', text, { by });
  else if (!isAlarm) return;
  context.health.revisionAhead = { alarm: isAlarm ? text : undefined, untilMs: time.nowMs + REVISION_ALARM_MS };
}

/** The alarms about lost log entries whose cause still holds. */
export function lostEntryAlarms(context: Context): string[] {
  const { rolledBack, revisionAhead } = context.health;
  const members = listedMembers(context);
  const alarms = [...rolledBack.values()]
    .filter(({ member }) => members.some((listed) => sameMember(listed, member)))
    .map(({ text }) => text);
  return revisionAhead?.alarm !== undefined && context.time.nowMs < revisionAhead.untilMs
    ? [...alarms, revisionAhead.alarm]
    : alarms;
}
