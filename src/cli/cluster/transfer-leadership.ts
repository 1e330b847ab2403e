import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { print } from '../output/print.js';

/** `fencepost transfer-leadership [node]`. */
export const spec: CommandSpec = {
  operands: '[node]',
  options: CLUSTER_OPTIONS,
  notes: 'If no node is given, the most up-to-date voter becomes leader. No lease is shortened.',
  async run(input, io) {
    const to = input.optionalNode();
    return await runOnCluster(input, io, async (cluster) => {
      const { answer } = await cluster.call({ type: 'transferLeadership', to });
      print(io, input.has('json'), { leader: answer.leader }, [['leader', { text: answer.leader, tone: 'good' }]]);
      return EXIT.ok;
    });
  },
};
