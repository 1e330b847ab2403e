import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { print } from '../output/print.js';

/** `fencepost transfer-leadership [node]`. */
export const spec: CommandSpec = {
  operands: '[node]',
  options: CLUSTER_OPTIONS,
  notes: 'If you name no node, the most up-to-date voting member becomes the leader. The transfer shortens no lease.',
  exitCodes: 'Exit codes: 0 success; 2 usage error; 3 the cluster was unreachable or returned an error.',
  async run(input, io) {
    const to = input.optionalNode();
    return await runOnCluster(input, io, async (cluster) => {
      const { answer } = await cluster.call({ type: 'transferLeadership', to });
      print(io, input.has('json'), { leader: answer.leader }, [['leader', { text: answer.leader, tone: 'good' }]]);
      return EXIT.ok;
    });
  },
};
