/** Alarms about lost log entries. Each starts at an event and lasts until its cause is gone. */
import { sameMember } from '../../raft/member.js';
import type { Member } from '../../raft/types.js';
import { listedMembers } from '../membership/current.js';
import { type Context, log } from '../state.js';

/** A client keeps sending the highest revision it has seen, so the alarm lasts while such a client is active. */
export const REVISION_ALARM_MS = 600_000;

/**
 * Reports a member whose log is shorter than it acknowledged. The alarm ends when that directory stops being a member.
 */
export function alarmRolledBack(context: Context, member: Member, acknowledged: number, durable: number): void {
  const text = `the log of ${member.node} ends at ${durable} although it acknowledged ${acknowledged}: it was brought back from a copy; stop it and replace it`;
  context.rolledBack.set(member.node, { member, text });
  log(context, 'error', text, { peer: member.node });
}

/**
 * Reports a client that has seen a higher revision than this leader has applied. Either committed entries were lost, or
 * the client's revision comes from another incarnation.
 */
export function alarmRevisionAhead(context: Context, seenRevision: number): void {
  const { nowMs } = context.time;
  const text =
    `a client has seen revision ${seenRevision}, above ${context.lease.revision} of this leader: ` +
    'members may have been rolled back to copies (replace them), or the revision comes from another incarnation of the cluster';
  if (nowMs >= (context.revisionAhead?.untilMs ?? -Infinity)) log(context, 'error', text);
  context.revisionAhead = { text, untilMs: nowMs + REVISION_ALARM_MS };
}

/** The alarms of this file whose cause still holds. */
export function historyAlarms(context: Context): string[] {
  const { rolledBack, revisionAhead, time } = context;
  const members = listedMembers(context);
  const alarms = [...rolledBack.values()]
    .filter(({ member }) => members.some((listed) => sameMember(listed, member)))
    .map(({ text }) => text);
  return revisionAhead !== undefined && time.nowMs < revisionAhead.untilMs ? [...alarms, revisionAhead.text] : alarms;
}
