/** Reads schedules from the cluster. */
import { SCHEDULE_VERSION } from '../../base/cluster-version.js';
import type { ScheduleView } from '../../base/schedules.js';
import { FencepostError } from '../../client/errors.js';
import { type Cluster, requestStatus } from '../connection/cluster.js';

/** Returns all schedules under `prefix`, in the order of their domains. */
export async function readSchedules(cluster: Cluster, prefix: string): Promise<ScheduleView[]> {
  const all: ScheduleView[] = [];
  let after = '';
  do {
    const { answer } = await cluster.call({ type: 'listSchedules', prefix, after });
    all.push(...answer.schedules);
    after = answer.next;
  } while (after !== '');
  return all;
}

/** Returns the schedule of `domain`, or undefined if it has none. */
export async function readSchedule(cluster: Cluster, domain: string): Promise<ScheduleView | undefined> {
  const { answer } = await cluster.call({ type: 'listSchedules', prefix: domain, after: '', exact: true });
  return answer.schedules[0];
}

/** Works like {@link readSchedule}, for a command whose result is complete without it. A failure gives undefined. */
export async function readScheduleForHint(
  cluster: Cluster,
  domain: string,
  status = requestStatus(cluster),
): Promise<ScheduleView | undefined> {
  try {
    // Under a leader of the previous release, the read fails as retryable, which would delay the command until its timeout.
    const { clusterVersion } = await status;
    const hasSchedules = (clusterVersion?.current ?? 0) >= SCHEDULE_VERSION;
    return hasSchedules ? await readSchedule(cluster, domain) : undefined;
  } catch (error) {
    if (error instanceof FencepostError) return undefined;
    throw error;
  }
}
