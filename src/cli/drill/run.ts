/** The course of a drill, from the start of its cluster to its verdict. */
import { errorMessage } from '../../base/error-message.js';
import { connect } from '../../client/index.js';
import { UsageError } from '../../node/config/usage-error.js';
import { startTestCluster } from '../../testing/cluster.js';
import { EXIT, type Io } from '../io.js';
import { printable } from '../output/printable.js';
import { RUN_EXIT } from '../run/job.js';
import type { CommandEnd } from '../supervise/launch.js';
import { Faults, type Stage } from './faults.js';
import { History } from './history.js';
import { describeEnd, Processes } from './processes.js';
import { Timeline } from './timeline.js';
import { Worker } from './worker.js';

/** The workers get the drill's duration to take their first lease, but at least this long. */
const MIN_START_MS = 30_000;
/** The drill gives up if every worker exits this often before the first grant. */
const MAX_EARLY_EXITS = 3;
/** The drill's own calls and its watch must outlast an election on a busy machine. */
const CALL_MS = 60_000;
const CHECK_MS = 600_000;
const ENDPOINTS_HINT = 'The worker must connect to FENCEPOST_ENDPOINTS or FENCEPOST_API_ENDPOINTS, without TLS.';

/** The validated command line. */
export interface Plan {
  readonly command: readonly string[];
  readonly check: string;
  readonly durationMs: number;
  readonly seed: number;
  readonly copies: number;
}

/** What a completed drill has observed. */
export interface Findings {
  /** Undefined if the check has not ended in time. */
  readonly check: CommandEnd | undefined;
  readonly history: Pick<History, 'violation' | 'longestTtlMs'>;
  readonly faults: Pick<Faults, 'pauses' | 'staleWakeUps' | 'omitted'>;
}

type Verdict = readonly [code: number, reason: string];

/** Runs a drill, prints its verdict and returns the exit code. */
export async function runDrill(plan: Plan, io: Io): Promise<number> {
  const [code, reason] = await onStage(plan, io).then(
    (findings) => verdictOf(findings, plan.durationMs),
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
  const client = connect({ endpoints: cluster.endpoints, callTimeoutMs: CALL_MS });
  const processes = new Processes(io);
  try {
    const history = new History();
    const workers = Array.from({ length: plan.copies }, (_, at) => new Worker(`worker ${at + 1}`, history, timeline));
    const stage = { cluster, client, workers, history, timeline };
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
  const faults = new Faults(stage, plan.seed, plan.durationMs);
  await faults.run();

  timeline.say('stopping the workers');
  await Promise.all(workers.map((worker) => worker.stop(faults.finishMs)));
  timeline.say(`running the check (grants: ${history.grants}, stale holders woken: ${faults.staleWakeUps})`);
  const { ended } = processes.start('check', ['/bin/sh', '-c', plan.check], cluster);
  const check = await Promise.race([ended, timeline.sleep(CHECK_MS).then(() => undefined)]);
  timeline.signal.throwIfAborted();
  return { check, history, faults };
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

/** A failure always counts. A passed check counts only if a stale holder had the chance to break it. */
export function verdictOf({ check, history, faults }: Findings, durationMs: number): Verdict {
  if (history.violation !== undefined)
    return [EXIT.no, `Tokens were out of order: ${history.violation}. Please report this bug in Fencepost.`];
  if (check === undefined)
    return [EXIT.failed, `The check still ran after ${CHECK_MS / 1_000} s, and was killed. Correct --check.`];
  const code = check.type === 'exited' ? check.code : undefined;
  if (check.type === 'notStarted' || code === RUN_EXIT.notFound || code === RUN_EXIT.notExecutable)
    return [EXIT.failed, `The check ${describeEnd(check)}: its program is missing or not executable. Correct --check.`];
  if (code !== 0) return [EXIT.no, `The check ${describeEnd(check)}.`];
  if (faults.staleWakeUps > 0) {
    const passed = "The check passed, tokens were in order, and a paused holder woke after its successor's grant.";
    const omitted = [...faults.omitted].join(' or ');
    return [EXIT.ok, omitted === '' ? passed : `${passed} --duration left no time for ${omitted}.`];
  }
  const untested = "The check passed, but no paused holder woke after a successor's grant.";
  if (history.longestTtlMs >= durationMs) return [EXIT.failed, `${untested} ${tooShort(history.longestTtlMs)}`];
  const advice =
    faults.pauses > 0
      ? 'Let the workers compete for a domain without a long cool-down'
      : 'Hold the leases longer or more often';
  return [EXIT.failed, `${untested} ${advice}, or raise --duration.`];
}

function tooShort(ttlMs: number): string {
  return `--duration is too short for a TTL of ${ttlMs} ms: lower the TTL, or use --duration ${Math.ceil((6 * ttlMs) / 1_000)}s.`;
}
