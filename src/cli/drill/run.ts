/** The course of a drill, from the start of its cluster to its verdict. */
import { errorMessage } from '../../base/error-message.js';
import { connect } from '../../client/index.js';
import { SILENT_LOGGER } from '../../client/lease/events.js';
import { UsageError } from '../../server/config/usage-error.js';
import { startTestCluster } from '../../testing/cluster.js';
import { EXIT, type Io } from '../io.js';
import { printable } from '../output/printable.js';
import { Faults, type Schedule } from './faults.js';
import { History } from './history.js';
import { describeEnd, Processes } from './processes.js';
import type { Stage } from './stage.js';
import { Timeline } from './timeline.js';
import { CHECK_MS, type Findings, tooShort, type Verdict, verdictOf } from './verdict.js';
import { Worker } from './worker.js';
import { Workload } from './workload.js';

/** The workers get the drill's duration to take their first lease, but at least this long. */
const MIN_START_MS = 30_000;
/** The drill gives up if every worker exits this often before the first grant. */
const MAX_EARLY_EXITS = 3;
/** The drill's own calls and its watch must outlast an election on a busy machine. */
const CALL_MS = 60_000;
const ENDPOINTS_HINT = 'The worker must connect to FENCEPOST_ENDPOINTS or FENCEPOST_API_ENDPOINTS, without TLS.';

/** The validated command line. */
export interface Plan extends Schedule {
  readonly command: readonly string[];
  readonly check: string;
  readonly copies: number;
}

/** Runs a drill, prints its verdict and returns the exit code. */
export async function runDrill(plan: Plan, io: Io): Promise<number> {
  const [code, reason] = await onStage(plan, io).then(
    (findings) => verdictOf(findings, plan),
    (error: unknown): Verdict => {
      if (error instanceof UsageError) throw error;
      // An uncaught error would exit with 1, and so look like a failed check.
      return [EXIT.failed, printable(errorMessage(error))];
    },
  );
  if (code === EXIT.failed) io.err(`NO RESULT (seed ${plan.seed}): ${reason}`);
  else io.out(`${code === EXIT.ok ? 'PASSED' : 'FAILED'} (seed ${plan.seed}): ${reason}`);
  return code;
}

/** Sets up the cluster and the workers, plays the drill, and removes them. */
async function onStage(plan: Plan, io: Io): Promise<Findings> {
  const timeline = new Timeline(io);
  timeline.say(`seed ${plan.seed}: starting 3 nodes and ${plan.copies} workers`);
  const cluster = await startTestCluster();
  // With explicit endpoints, the client ignores the environment.
  const client = connect({ endpoints: cluster.endpoints, callTimeoutMs: CALL_MS, logger: SILENT_LOGGER });
  const processes = new Processes(io);
  try {
    const history = new History();
    const workload = new Workload();
    const workers = Array.from(
      { length: plan.copies },
      (_, at) => new Worker(`worker ${at + 1}`, history, workload, timeline),
    );
    const stage = { cluster, client, workers, history, workload, timeline };
    await Promise.all([processes.ready(), startWatch(stage)]);
    return await play(plan, stage, processes);
  } finally {
    timeline.abort();
    await processes.close();
    await client.close();
    await cluster.stop();
  }
}

/** Resolves once the history receives every change. */
async function startWatch({ client, history, timeline }: Stage): Promise<void> {
  const observations = client.observe('', { signal: timeline.signal });
  await observations.next();
  const follow = async (): Promise<void> => {
    for await (const { changes } of observations) for (const change of changes) history.add(change);
  };
  follow().catch(timeline.abort);
}

async function play(plan: Plan, stage: Stage, processes: Processes): Promise<Findings> {
  const { cluster, workers, history, timeline } = stage;
  for (const worker of workers) worker.run(plan.command, cluster, processes).catch(timeline.abort);
  await firstGrant(stage, Math.max(plan.durationMs, MIN_START_MS));
  timeline.say(`the first lease is granted; faults follow for ${plan.durationMs / 1_000} s`);
  if (history.longestTtlMs >= plan.durationMs) timeline.say(tooShort(history.longestTtlMs));
  const faults = new Faults(stage, plan);
  const evidence = await faults.run();

  timeline.say('stopping the workers');
  await Promise.all(workers.map((worker) => worker.stop(faults.holders.finishMs)));
  timeline.say(`running the check (grants: ${history.grants}, stale holders woken: ${evidence.overtaken})`);
  const { ended } = processes.start('check', ['/bin/sh', '-c', plan.check], cluster);
  const check = await Promise.race([ended, timeline.sleep(CHECK_MS).then(() => undefined)]);
  timeline.signal.throwIfAborted();
  return { check, history, evidence };
}

async function firstGrant({ workers, history, timeline }: Stage, limitMs: number): Promise<void> {
  const keepExiting = (): boolean => workers.every(({ ends }) => ends.length >= MAX_EARLY_EXITS);
  await timeline.until(limitMs, () => history.grants > 0 || keepExiting());
  if (history.grants > 0) return;
  const end = workers[0]?.ends.at(-1);
  throw new Error(
    end === undefined
      ? `No worker took a lease within ${limitMs / 1_000} s. ${ENDPOINTS_HINT} If it needs more time, raise --duration.`
      : `The worker ${describeEnd(end)} before it took a lease. Check its output. ${ENDPOINTS_HINT}`,
  );
}
