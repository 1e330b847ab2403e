import { WORK_OUTCOMES, type WorkEnd } from '../../base/work-outcome.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { CLUSTER_OPTIONS, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { print } from '../output/print.js';
import { nowLive } from './slots.js';
import { endedJson, endedRows } from './views.js';

/** `fencepost release <domain> <token>`. */
export const spec: CommandSpec = {
  operands: '<domain> <token>',
  options: [
    {
      flag: 'outcome',
      value: 'NAME',
      about: `record in the lease history how the work ended: ${WORK_OUTCOMES.join(', ')}`,
    },
    ...CLUSTER_OPTIONS,
  ],
  exitCodes: `Exit codes: 0 the lease was released; 1 no current lease of the domain has this token; 2 usage error;
3 the cluster was unreachable or returned an error.`,
  async run(input, io) {
    const lease = { domain: input.leasedDomain(), token: input.token() };
    const workEnd = readOutcome(input);
    return await runOnCluster(input, io, async (cluster) => {
      const { answer } = await cluster.call({ type: 'release', lease, ...workEnd });
      const { released, ended } = answer;
      const json = {
        released,
        domain: lease.domain,
        token: String(lease.token),
        ended: ended === undefined ? null : endedJson(ended),
      };
      const live = ended === undefined || input.has('json') ? '' : await nowLive(cluster, lease, ended.currentToken);
      print(io, input.has('json'), json, [
        ['released', released ? { text: 'yes', tone: 'good' } : { text: 'no', tone: 'bad' }],
        ...(ended === undefined
          ? [['domain', lease.domain] as const, ['token', String(lease.token)] as const]
          : endedRows(ended, live)),
      ]);
      return released ? EXIT.ok : EXIT.no;
    });
  },
};

function readOutcome(input: Input): WorkEnd {
  const given = input.text('outcome');
  const outcome = WORK_OUTCOMES.find((name) => name === given);
  if (outcome !== undefined) return { outcome };
  if (given !== undefined)
    input.addProblem(`--outcome must be one of ${WORK_OUTCOMES.join(', ')}, not ${JSON.stringify(given)}`);
  return {};
}
