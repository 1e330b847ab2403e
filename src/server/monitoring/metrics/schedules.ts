import { Gauge, type Registry } from '@prometheus-io/client';
import { scraped } from '../../log/scraped.js';
import { missedRuns } from '../../../core/replica/schedules/views.js';
import type { Context } from '../../../core/replica/state.js';

/** Adds the gauges of the schedules. A healthy schedule has no series, because a cluster may have tens of thousands. */
export function addScheduleGauges(registry: Registry, context: Context): void {
  scraped(registry).gauge('fencepost_schedules', 'Schedules in the applied state.', () => context.lease.schedules.size);
  const problems = new Gauge({
    name: 'fencepost_schedule_problem',
    help: '1 for a schedule whose label problem is `late`, `failing` or `suspended`. Only the leader reports it, for at most 100 schedules.',
    labelNames: ['domain', 'problem'],
    registers: [registry],
    collect() {
      problems.reset();
      for (const { domain, limit } of missedRuns(context)) problems.set({ domain, problem: limit }, 1);
    },
  });
}
