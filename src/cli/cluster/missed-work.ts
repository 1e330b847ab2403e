/** The missed work in `health` and `status`. It is no fault of the cluster, so it changes no exit code. */
import { isOfSchedule, type LimitCheckView, missedWork, missedWorkText } from '../../base/missed-work.js';
import { roughDuration } from '../../base/rough-duration.js';
import type { Io } from '../io.js';
import { toned } from '../output/table.js';
import { answersOf, type ClusterStatus } from './survey.js';

/** Returns the JSON field `missedWork`. It is absent if no node has checked a limit, because nothing is known then. */
export function missedWorkField(status: ClusterStatus): { missedWork?: LimitCheckView[] } {
  const nodes = answersOf(status).map(({ role, limitChecks = [] }) => ({
    isLeader: role === 'leader',
    checks: limitChecks,
  }));
  return nodes.some(({ checks }) => checks.length > 0) ? { missedWork: missedWork(nodes) } : {};
}

/** Prints one line for each limit that is exceeded or cannot be decided. */
export function printMissedWork(status: ClusterStatus, io: Io): void {
  for (const check of missedWorkField(status).missedWork ?? []) {
    const text = `${check.domain} ${missedWorkText(check, roughDuration)}`;
    const ofDomain = check.limit === 'hold' ? 'get' : 'history';
    const command = isOfSchedule(check) ? 'schedule show' : ofDomain;
    const advice = check.verdict === 'pending' ? 'ask again in a few seconds' : "check the program's own log";
    if (check.verdict === 'exceeded')
      io.out(toned(`missed work: ${text}; see fencepost ${command} ${check.domain}`, 'bad', io.colour));
    else io.out(toned(`warning: ${text}; ${advice}`, 'plain', io.colour));
  }
}
