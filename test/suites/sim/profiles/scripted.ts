import { STATE_LIMITS } from '../../../../src/base/limits.js';
import { DOMAIN, type Scenario, QUEUE, TTL_MS } from '../faults/scripted/stage.js';
import type { Parameters } from '../parameters.js';
import { costsAt } from '../processor.js';
import { between, chance, type Streams } from '../random.js';
import { sameMachines } from './alike.js';
import { withDefaultTimes } from './default-times.js';

/**
 * Profile: one scenario of `faults/scripted/` runs alongside the usual clients, with the production timeouts and a fast
 * network. It is usually the only fault.
 */
export function scripted(of: Streams, drawn: Parameters, scenario: Scenario): Parameters {
  const { replica, network, disk, clients } = withDefaultTimes(drawn);
  const latencyMs = [0.05, between(of('latencyMs'), 0.2, 3)] as const;
  const parameters: Parameters = {
    ...drawn,
    ...sameMachines(3),
    scenario: scenario.name,
    replica,
    network: { ...network, latencyMs },
    disk: { ...disk, syncMs: latencyMs, stepMs: [0.01, 0.1] },
    clients: {
      ...clients,
      workers: 2,
      rawSessions: 1,
      domains: 24,
      reserved: [DOMAIN, QUEUE],
      ttlMs: [TTL_MS, TTL_MS],
      pauseMs: [1, 120],
      latencyMs,
      semaphoresEveryMs: 0,
      minHolds: 0,
      readers: 0,
      limitsEveryMs: 0,
    },
    costs: costsAt(0),
    limits: STATE_LIMITS,
    freezeMs: 0,
    turnMs: 0,
    durationMs: 3.5 * TTL_MS,
    safetyEvents: Infinity,
    stretch: 1,
    faultEveryMs: TTL_MS / 2,
    faultWeights: chance(of('faultWeights'), 200) ? drawn.faultWeights : [],
    onceFaults: [['plot', 1_000, 0]],
  };
  return { ...parameters, ...scenario.overrides?.(parameters) };
}
