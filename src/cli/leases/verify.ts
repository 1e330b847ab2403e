import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, LOCAL_OPTION, readFreshness, runOnCluster } from '../connection/options.js';
import { nowLive } from './slots.js';
import { showLeaseState } from './views.js';

/** `fencepost verify <domain> <token>`. */
export const spec: CommandSpec = {
  operands: '<domain> <token>',
  options: [LOCAL_OPTION, ...CLUSTER_OPTIONS],
  notes: `This command does not replace a guard, because the lease may end before you act on the result. Only a token check at
the resource protects the resource.`,
  exitCodes: `Exit codes: 0 the token is current; 1 no current lease of the domain has this token; 2 usage error;
3 the cluster was unreachable or returned an error.`,
  async run(input, io) {
    const lease = { domain: input.leasedDomain(), token: input.token() };
    const freshness = readFreshness(input);
    return await runOnCluster(input, io, async (cluster) => {
      const { answer } = await cluster.call({ type: 'verify', lease, freshness });
      return await showLeaseState(io, input.has('json'), 'live', lease, answer.outcome, (token) =>
        nowLive(cluster, lease, token, freshness),
      );
    });
  },
};
