import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { nowLive } from './slots.js';
import { showLeaseState } from './views.js';

/** `fencepost renew <domain> <token>`. */
export const spec: CommandSpec = {
  operands: '<domain> <token>',
  options: CLUSTER_OPTIONS,
  exitCodes: `Exit codes: 0 the lease was renewed; 1 no current lease of the domain has this token; 2 usage error;
3 the cluster was unreachable or returned an error.`,
  async run(input, io) {
    const lease = { domain: input.leasedDomain(), token: input.token() };
    return await runOnCluster(input, io, async (cluster) => {
      const { answer } = await cluster.call({ type: 'renew', leases: [lease] });
      const [result] = answer.results;
      if (result === undefined) throw new TypeError('the Renew response has no result');
      return await showLeaseState(io, input.has('json'), 'renewed', lease, result, (token) =>
        nowLive(cluster, lease, token),
      );
    });
  },
};
