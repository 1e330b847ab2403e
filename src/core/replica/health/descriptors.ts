/** The alarm of a node that can open no further file or connection. */
import type { Context } from '../state.js';
import { clearAlarm, raiseAlarm } from './alarms.js';

export const DESCRIPTORS_ALARM = 'descriptors';

/** Raises or clears the alarm. */
export function recordDescriptors(context: Context, areExhausted: boolean): void {
  const text =
    'the process has no file descriptors left, so it accepts no connection and cannot open a file: raise its limit of open files';
  if (areExhausted) raiseAlarm(context, DESCRIPTORS_ALARM, text);
  else clearAlarm(context, DESCRIPTORS_ALARM);
}
