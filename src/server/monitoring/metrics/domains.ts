import { Gauge, type Registry } from '@prometheus-io/client';
import type { LimitCheck, Measure, MonitoredDomains } from '../monitored-domains.js';
import { scraped } from '../../log/scraped.js';

/** Adds the gauges of the monitored domains. */
export function addDomainGauges(registry: Registry, domains: MonitoredDomains): void {
  const limitGauge = new Gauge({
    name: 'fencepost_domain_limit_seconds',
    help: 'Alert threshold that monitoredDomains sets for the domain. The label limit is `every`, `hold` or `vacancy`.',
    labelNames: ['domain', 'limit'],
    registers: [registry],
  });
  for (const { name, limits } of domains.configured)
    for (const [limit, ms] of limits) limitGauge.set({ domain: name, limit }, ms / 1_000);

  const { gaugeBy } = scraped(registry);
  const age = (name: string, help: string, measure: Measure): void => {
    gaugeBy('domain', name, help, () => domains.ages(measure).map(([domain, ms]) => [domain, ms / 1_000] as const));
  };
  age('fencepost_domain_since_grant_seconds', 'Time since the domain was last granted.', 'every');
  age(
    'fencepost_domain_hold_age_seconds',
    "Age of the domain's oldest current lease; 0 if the domain has no holder.",
    'hold',
  );
  age(
    'fencepost_domain_vacancy_seconds',
    "Time since the domain's last lease ended; 0 while the domain has a holder.",
    'vacancy',
  );
  age(
    'fencepost_domain_oldest_wait_seconds',
    "Time that the first waiter has spent in the domain's queue; 0 if the queue is empty.",
    'wait',
  );
  gaugeBy(
    'domain',
    'fencepost_domain_last_run_unknown',
    '1 while this node cannot tell whether the domain is overdue, because the lease history has a gap or a time in the future.',
    () => unknownByDomain(domains.checks()),
  );
}

/** A pending check counts as unknown, because a 0 from a restarted node would end the alert. */
function unknownByDomain(checks: readonly LimitCheck[]): Map<string, number> {
  const values = new Map(checks.map(({ domain }) => [domain, 0]));
  for (const { domain, verdict } of checks) if (verdict === 'unknown' || verdict === 'pending') values.set(domain, 1);
  return values;
}
