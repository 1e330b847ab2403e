/** Takes part in an election through the client, so that these candidates and the library's share one queue. */
import type { LeaseView } from '../../base/api.js';
import type { Domain } from '../../base/ids.js';
import { DEFAULT_TTL_MS } from '../../base/limits.js';
import { CompactedError } from '../../client/errors.js';
import type { Lease } from '../../client/lease/lease.js';
import type { CommandSpec, OptionSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Cluster } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, readEndpoints, runOnCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { ACQUIRE_OPTIONS, type AcquireArgs } from '../leases/acquire-options.js';
import { leaseJson, leaseRows, viewOf } from '../leases/views.js';
import { print } from '../output/print.js';
import { printable, printableJson } from '../output/printable.js';
import { HOLD_OPTIONS, type Job, JOB_OPTIONS, readHoldArgs, readOptionalJob, RUN_EXIT } from './job.js';
import { retryReporter } from './retries.js';
import { type Ending, Session } from './session.js';

/** The metadata key that holds a candidate's proposal. */
const PROPOSAL_KEY = 'proposal';

const CANDIDATE_OPTIONS: readonly OptionSpec[] = [
  ...HOLD_OPTIONS,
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
  notes: `Elects one leader among your own processes: the leader is the process that holds the domain. This process campaigns,
which means that it waits for the lease without a time limit, even while the cluster is unreachable. Once elected,
it prints the lease with its token, leads until it is interrupted, and then resigns. The proposal is a text for
others to read, such as the leader's address. It is stored in the lease's metadata as "${PROPOSAL_KEY}".

If you give a command, it runs while this process leads, as under fencepost run. If the lease is lost, the command
is stopped, and starts again when this process is next elected. When the command exits, this process resigns and
exits.

--json is not available with a command. With --listen, --json prints one document per line.`,
  exitCodes: `Exit codes: ${EXIT.ok} resigned after a signal; ${EXIT.usage} usage error; ${RUN_EXIT.notGranted} the domain is a semaphore; ${RUN_EXIT.lost} leadership was lost;
${RUN_EXIT.failed} the cluster rejected the campaign; ${RUN_EXIT.signalled}+N signal N ended the campaign.
With a command, the exit codes of "fencepost run" apply.
With --listen, the exit code is ${EXIT.failed} if the cluster was unreachable or returned an error.`,
  run: (input, io) => (input.has('listen') ? listen(input, io) : campaign(input, io)),
};

async function campaign(input: Input, io: Io): Promise<number> {
  const command = input.afterDashes();
  const args = withProposal(input, readHoldArgs(input));
  const extra = input.problems.length === 0 ? input.optionalOperand() : undefined;
  if (extra !== undefined) input.addProblem(`unexpected argument ${JSON.stringify(extra)}; put -- before a command`);
  const job = readOptionalJob(input, command, args.ttlMs);
  const connection = readEndpoints(input, io);
  input.finish();
  const json = input.has('json');
  const options = { name: 'elect', connection, holder: args.holder, json, hasJob: job !== undefined };
  return await Session.use(options, io, async (session) => {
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
    if (input.has(flag)) input.addProblem(`${input.asTyped(flag)} applies only to a candidate, not to --listen`);
  return await runOnCluster(input, io, async (cluster) => {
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

/** Runs `job` whenever this process is the leader, until the job ends by itself or by a signal. Returns the exit code. */
async function leadWith(session: Session, args: AcquireArgs, job: Job): Promise<number> {
  for (;;) {
    const run = await session.prepare(job, args);
    if (typeof run === 'number') return run;
    const { code, lost } = await leadOnce(session, args, (lease) => {
      session.say(`Elected leader of ${lease.domain} with token ${lease.token}.`);
      return run(lease);
    });
    if (!lost || session.askedToStop) return code;
    session.say('The command has stopped. Campaigning again.');
  }
}

/** Campaigns until this process is elected, calls `lead`, and resigns. A signal ends the campaign. */
function leadOnce(session: Session, args: AcquireArgs, lead: (lease: Lease) => Promise<Ending>): Promise<Ending> {
  const { domain, ttlMs = DEFAULT_TTL_MS, coolDownMs, crashGraceMs = 0 } = args;
  // The client would campaign again by itself after a loss, but each run of a command needs a new watchdog first.
  const elected = new AbortController();
  const signal = AbortSignal.any([session.interrupted, elected.signal]);
  const metadata = Object.fromEntries(args.metadata);
  session.showQueue(domain, signal);
  return new Promise<Ending>((resolve, reject) => {
    session.client
      .elect(
        domain,
        { ttlMs, coolDownMs, crashGraceMs, metadata, signal, onRetry: retryReporter(session.say, 'campaigning') },
        async (lease) => {
          elected.abort();
          const ending = await lead(lease);
          // A second signal lets the user skip the wait for the release.
          session.onSignal(() => {
            resolve(ending);
          });
          return ending;
        },
      )
      .then((ending) => {
        resolve(ending ?? { code: session.interruptedCode, lost: false });
      }, reject);
  }).finally(() => {
    elected.abort();
  });
}

/**
 * Yields the current leader's lease and then each later one, or undefined whenever there is no leader. Throws a
 * `FencepostError` if the cluster is unavailable for longer than the connection's timeout.
 */
async function* leadersOf(cluster: Cluster, domain: Domain): AsyncGenerator<LeaseView | undefined> {
  let last: { readonly token: number | undefined } | undefined;
  for (;;) {
    try {
      for await (const lease of follow(cluster, domain)) {
        if (last === undefined || last.token !== lease?.token) yield lease;
        last = { token: lease?.token };
      }
      return;
    } catch (error) {
      // The missed leaders are unknown, but the current one can be read again.
      if (!(error instanceof CompactedError)) throw error;
    }
  }
}

/** Reads the domain after the watch has started, so that no change is missed. Tokens tell which source is newer. */
async function* follow(cluster: Cluster, domain: Domain): AsyncGenerator<LeaseView | undefined> {
  let highest: bigint | undefined;
  for await (const { changes } of cluster.observe(domain, undefined)) {
    if (highest === undefined) {
      const { lease } = (await cluster.call({ type: 'get', domain, freshness: 'linearizable' })).answer;
      highest = BigInt(lease?.token ?? 0);
      yield lease;
    }
    for (const change of changes) {
      // The watch also reports other domains that have this one as a prefix.
      if (change.type === 'granted' && change.lease.domain === domain && change.lease.token > highest) {
        highest = change.lease.token;
        yield viewOf(change.lease);
      } else if (change.type === 'ended' && change.domain === domain && change.token === highest) {
        if (change.ended.currentToken === 0n) yield undefined;
      }
    }
  }
}
