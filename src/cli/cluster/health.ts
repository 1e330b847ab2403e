import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { EVIDENCE_WAIT_MS } from '../../base/verdict.js';
import { FencepostError } from '../../client/errors.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, readEndpoints, withCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { printableJson } from '../output/printable.js';
import { API_ENDPOINTS_OPTION, apiPortWarnings, readApiEndpoints } from './api-ports.js';
import { backupWarnings } from './backups.js';
import { initRunWarnings } from './init-runs.js';
import { missedWorkField, printMissedWork } from './missed-work.js';
import { ownCertificateWarnings } from './own-certificates.js';
import { pendingVerdicts, problemsOf } from './problems.js';
import { toned } from '../output/table.js';
import { type ClusterStatus, leaderOf, nodeWarningsOf, queryCluster } from './survey.js';

const POLL_MS = 500;
/** Two days, which outlasts the longest grant freeze. */
const MAX_WAIT_MS = 172_800_000;

/** `fencepost health`. */
export const spec: CommandSpec = {
  operands: '',
  options: [
    { flag: 'wait-ms', value: 'MS', about: 'wait up to this long for the cluster to become healthy (default 0s)' },
    API_ENDPOINTS_OPTION,
    ...CLUSTER_OPTIONS,
  ],
  notes: `Checks all members, even if you give only one endpoint, and prints one line for each problem. An alarm is a problem
that a node reports about itself or the cluster, such as low disk space.

The leader judges each member by 4 s of evidence. Right after a restart, an election or a hiccup, the command waits up to
12 s for that evidence. If you give a shorter --wait or --timeout, a cluster without a problem is healthy after that time,
with a warning.

The command also lists each domain that exceeds a limit in the setting monitoredDomains, such as a scheduled job
that has not run in time. Those lines do not change the exit code.`,
  exitCodes: `Exit codes: 0 there is a leader, every member is up, and no node has an alarm; 1 a member is down, a node has an
alarm, or the nodes have different access files; 2 usage error; 3 no endpoint knows a leader, or an endpoint denied
the call.`,
  async run(input, io) {
    const waitMs = input.integer('wait-ms', 0, MAX_WAIT_MS) ?? 0;
    const connection = readEndpoints(input, io);
    const apiEndpoints = readApiEndpoints(input, io);
    input.finish();
    // A script that sets a short limit may have a deadline of its own, as a probe does.
    const limitsMs = [
      ...(input.has('wait-ms') ? [waitMs] : []),
      ...(input.has('timeout-ms') ? [connection.timeoutMs] : []),
    ];
    const patienceMs = limitsMs.length > 0 ? Math.max(...limitsMs) : EVIDENCE_WAIT_MS;
    const status = await untilHealthy(waitMs, patienceMs, () => withCluster(io, connection, queryCluster));
    const leader = leaderOf(status.nodes);
    const problems = problemsOf(status);
    const warnings = [
      ...ownCertificateWarnings(connection.tls),
      ...warningsOf(status),
      ...initRunWarnings(status, connection.tls),
      ...backupWarnings(status),
      ...(await apiPortWarnings(apiEndpoints)),
    ];
    const healthy = problems.length === 0;
    if (input.has('json'))
      io.out(printableJson({ healthy, leader: leader ?? null, problems, warnings, ...missedWorkField(status) }));
    else {
      const verdict = healthy ? `healthy: every member is up, no alarm is set, and ${leader ?? ''} leads` : 'unhealthy';
      io.out(toned(verdict, healthy ? 'good' : 'bad', io.colour));
      for (const problem of problems) io.out(toned(problem, 'bad', io.colour));
      printMissedWork(status, io);
      for (const warning of warnings) io.out(toned(`warning: ${warning}`, 'plain', io.colour));
    }
    if (leader === undefined) return EXIT.failed;
    return healthy ? EXIT.ok : EXIT.no;
  },
};

/**
 * Returns the first healthy status, or the one after `waitMs`. If only evidence is missing, it waits for that too. A node
 * denies a new token until it has reloaded. A cluster without any problem waits for evidence for at most `patienceMs`.
 */
async function untilHealthy(
  waitMs: number,
  patienceMs: number,
  query: () => Promise<ClusterStatus>,
): Promise<ClusterStatus> {
  const waitEnd = performance.now() + waitMs;
  let pendingSince: number | undefined;
  for (;;) {
    const askedAt = performance.now();
    try {
      const status = await query();
      if (problemsOf(status, true).length > 0) {
        if (askedAt >= waitEnd) return status;
        pendingSince = undefined;
      } else {
        if (pendingVerdicts(status).length === 0) return status;
        pendingSince ??= askedAt;
        const pendingMs = askedAt - pendingSince;
        if (problemsOf(status).length === 0 && pendingMs >= Math.min(patienceMs, EVIDENCE_WAIT_MS)) return status;
        if (pendingMs >= EVIDENCE_WAIT_MS && askedAt >= waitEnd) return status;
      }
    } catch (error) {
      if (!(error instanceof FencepostError) || askedAt >= waitEnd) throw error;
    }
    await sleep(POLL_MS);
  }
}

/** An endpoint that does not respond is no problem in itself, because its member is checked through another one. */
function warningsOf(status: ClusterStatus): string[] {
  const { nodes } = status;
  return [
    ...pendingVerdicts(status).map(({ reason }) => reason),
    ...nodeWarningsOf(status),
    ...nodes.flatMap((node) => ('error' in node ? [`${node.endpoint} did not respond: ${node.error}`] : [])),
  ];
}
