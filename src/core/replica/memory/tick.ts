/** Starts, updates or ends the alarm about the memory quota. */
import { clearAlarm, hasAlarm, raiseAlarm } from '../health/alarms.js';
import { type Context, log } from '../state.js';

/** The alarm starts above the first share of the quota and ends below the second, so that it does not flap. */
const ALARM_FRACTION = 0.8;
const ALARM_END_FRACTION = 0.75;

export function tick(context: Context): void {
  const quota = context.memory.quota;
  const used = context.lease.footprint;
  const alarmed = hasAlarm(context, 'memory');
  if (used > quota.bytes * (alarmed ? ALARM_END_FRACTION : ALARM_FRACTION)) {
    const text =
      `leases and waiters take ${used} bytes, and the memory quota of node ${quota.node} is ${quota.bytes}: ` +
      'new leases are rejected at the quota; release leases or give that node a larger heap';
    raiseAlarm(context, 'memory', text);
  } else if (alarmed) {
    clearAlarm(context, 'memory');
    log(context, 'info', 'leases and waiters are well below the memory quota again', { used, quota: quota.bytes });
  }
}

/** The alarm may wait for the end of a sleep. */
export function dueAt(): number {
  return Infinity;
}
