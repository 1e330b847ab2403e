import type { LeaseView } from '../../base/api.js';
import { ACQUIRE_OPTIONS, type AcquireArgs, readAcquireArgs } from '../acquire-options.js';
import type { CommandSpec, OptionSpec } from '../command.js';
import { leadOnce, leadWith } from '../elect/campaign.js';
import { leadersOf } from '../elect/leaders.js';
import { CLUSTER_OPTIONS, readEndpoints, withCluster } from '../endpoints.js';
import type { Input } from '../input.js';
import { EXIT, type Io } from '../io.js';
import { print } from '../print.js';
import { printable, printableJson } from '../printable.js';
import { RUN_EXIT } from '../run/exit-codes.js';
import { JOB_OPTIONS, readOptionalJob, TTL_OPTION } from '../run/job.js';
import { Session } from '../run/session.js';
import { leaseJson, leaseRows, viewOf } from '../views.js';

/** The metadata key that holds a candidate's proposal. */
const PROPOSAL_KEY = 'proposal';

const CANDIDATE_OPTIONS: readonly OptionSpec[] = [
  TTL_OPTION,
  ...ACQUIRE_OPTIONS.filter(({ flag }) => ['cool-down-ms', 'holder', 'meta'].includes(flag)),
  ...JOB_OPTIONS,
];

/** `fencepost elect <domain> [proposal] [-- <command>…]` and `elect --listen <domain>`, which work like etcdctl's. */
export const spec: CommandSpec = {
  operands: '<domain> [proposal] [-- <command> [argument…]]',
  options: [
    { flag: 'listen', short: 'l', about: "do not campaign; print each leader's token, holder and proposal" },
    ...CANDIDATE_OPTIONS,
    ...CLUSTER_OPTIONS,
  ],
  notes: `Campaigns without a time limit, also while the cluster is unreachable. Once elected, prints the lease with its fencing
token, leads until interrupted, and then resigns. The proposal, such as an address, becomes the metadata "${PROPOSAL_KEY}".

A command runs while this process leads, as under fencepost run. After a loss the command is stopped, the campaign
continues, and the command starts again with the next token. When the command exits, this process resigns and exits.
--json is not available with a command. With --listen, it prints one document per line.`,
  exitCodes: `Exit codes: ${EXIT.ok} resigned after a signal; ${EXIT.usage} usage error; ${RUN_EXIT.notGranted} the domain is a semaphore; ${RUN_EXIT.lost} leadership was lost;
${RUN_EXIT.failed} the cluster rejected the campaign; ${RUN_EXIT.signalled}+N signal N ended the campaign. With a command: those of run.
With --listen: ${EXIT.failed} the cluster was unreachable or returned an error.`,
  run: (input, io) => (input.has('listen') ? listen(input, io) : campaign(input, io)),
};

async function campaign(input: Input, io: Io): Promise<number> {
  const command = input.afterDashes();
  const args = withProposal(input, readAcquireArgs(input));
  const extra = input.problems.length === 0 ? input.optionalOperand() : undefined;
  if (extra !== undefined) input.addProblem(`unexpected argument ${JSON.stringify(extra)}; put -- before a command`);
  const job = readOptionalJob(input, command, args.ttlMs);
  const connection = readEndpoints(input, io);
  input.finish('elect');
  const json = input.has('json');
  return await Session.use({ name: 'elect', connection, holder: args.holder, json }, io, async (session) => {
    if (job !== undefined) return await leadWith(session, args, job);
    const { code } = await leadOnce(session, args, (lease) => {
      const view = viewOf(lease);
      print(io, json, leaderJson(args.domain, view), [['elected', { text: 'yes', tone: 'good' }], ...leaseRows(view)]);
      return session.hold(lease);
    });
    return code;
  });
}

/** Adds the next operand, if there is one, to the metadata. */
function withProposal(input: Input, args: AcquireArgs): AcquireArgs {
  const proposal = input.optionalOperand();
  if (proposal === undefined) return args;
  if (args.metadata.some(([key]) => key === PROPOSAL_KEY))
    input.addProblem(`give either a proposal or --meta ${PROPOSAL_KEY}=…, not both`);
  return { ...args, metadata: [...args.metadata, [PROPOSAL_KEY, proposal]] };
}

async function listen(input: Input, io: Io): Promise<number> {
  const domain = input.domain();
  for (const { flag } of CANDIDATE_OPTIONS)
    if (input.has(flag)) input.addProblem(`--${flag} applies only to a candidate, not to --listen`);
  const connection = readEndpoints(input, io);
  input.finish('elect');
  return await withCluster(io, connection, async (cluster) => {
    for await (const lease of leadersOf(cluster, domain)) {
      if (input.has('json')) io.out(printableJson(leaderJson(domain, lease)));
      else if (lease === undefined) io.err(`${domain} has no leader`);
      else io.out(printable([lease.token, lease.holder, proposalOf(lease) ?? []].flat().join('  ')));
      await io.drained?.();
    }
    return EXIT.ok;
  });
}

function leaderJson(domain: string, lease: LeaseView | undefined): Readonly<Record<string, unknown>> {
  if (lease === undefined) return { domain, lease: null, proposal: null };
  return { domain, lease: leaseJson(lease), proposal: proposalOf(lease) ?? null };
}

function proposalOf({ metadata }: LeaseView): string | undefined {
  return metadata.find(([key]) => key === PROPOSAL_KEY)?.[1];
}
