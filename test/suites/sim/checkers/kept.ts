import type { Lease } from '../../../../src/client/lease/lease.js';
import type { Report } from '../observation.js';

/** Reports KEEP unless all leases are still held after a fault that they must survive. Undefined is a failed acquire. */
export function checkKept(leases: readonly (Lease | undefined)[], report: Report): void {
  const lost = leases.filter((lease) => lease?.isHeld() !== true).length;
  if (lost > 0) report({ code: 'KEEP', text: `${lost} of ${leases.length} holders are without their lease` });
}
