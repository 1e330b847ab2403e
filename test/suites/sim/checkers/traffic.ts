import type { Report } from '../observation.js';

/** Periodic calls fall unevenly into a measurement, so it may exceed the idle level by this factor. */
const TOLERANCE = 1.25;
/** The renewals and polls of the idle fleet take less than half of this share of one node's capacity. */
const MAX_IDLE = 0.2;

/**
 * Reports STORM unless the traffic of a constant workload is low, and is as low again one TTL after `fault`. Otherwise
 * the clients' reaction to a slow cluster keeps it slow. `measure` returns the traffic of the next TTL, as a share of
 * one node's capacity.
 */
export async function checkTraffic(
  measure: () => Promise<number>,
  fault: () => Promise<void>,
  report: Report,
): Promise<void> {
  const idle = await measure();
  if (idle > MAX_IDLE) report({ code: 'STORM', text: `idle clients use ${percent(idle)} of a node's capacity` });
  await fault();
  const recovering = await measure();
  const recovered = await measure();
  if (recovered <= TOLERANCE * idle) return;
  const after = `${percent(recovering)} and ${percent(recovered)}`;
  report({ code: 'STORM', text: `clients used ${percent(idle)} of a node's capacity before the fault, then ${after}` });
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}
