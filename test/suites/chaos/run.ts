/** One chaos run: it injects faults for a while, then heals everything and checks that the cluster works again. */
import { setTimeout as pause } from 'node:timers/promises';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { createRandom, nextInt, nextUint32, type Random } from '../../../src/base/random.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import { goMissing, run } from '../clients/go/toolchain.js';
import { PLAIN } from '../../support/answers.js';
import { until } from '../../support/until.js';
import { type Counts, ChaosChecker } from './checker.js';
import { CLIENT_FAULTS, CONNECTION_FAULTS } from './client-faults.js';
import { now } from './clock.js';
import { SCRUB_FAULTS } from './disk-faults.js';
import type { Fault, FaultPorts } from './fault.js';
import { NETWORK_FAULTS } from './network-faults.js';
import { DISK_FAULTS, NODE_FAULTS } from './node-faults.js';
import { FaultSchedule } from './schedule.js';
import { Testbed, type TestbedSettings } from './testbed.js';

/**
 * The time limit for each step after healing: the cluster serves again, the clients finish, and the states converge.
 * Each step takes seconds, but the machine may be busy with other work.
 */
const RECOVERY_TIMEOUT_MS = 120_000;
/** How long a run may go on past its duration to inject the faults that are still due. */
const OVERTIME_MS = 600_000;
/** A shorter run leaves out the faults that wait for a scrub. */
const MIN_MS_FOR_SCRUBS = 60_000;
const MIN_JOINED_READERS = 20;
const CHECK_INTERVAL_MS = 2_000;
const REPORT_MS = 30_000;

/** The settings of a run. */
export interface ChaosSettings extends TestbedSettings {
  /** Faults are injected for at least this long, and until each kind has taken effect. */
  readonly ms: number;
  /** Receives a progress line every `REPORT_MS`. */
  readonly print: (line: string) => void;
  /** Ends fault injection when the caller or the run itself aborts it. */
  readonly end: AbortController;
}

/** The result of a run. */
export interface ChaosResult {
  readonly violations: readonly string[];
  readonly counts: Counts;
  /** How often each kind of fault was injected. A kind that never was has a count of zero. */
  readonly faults: ReadonlyMap<string, number>;
  /** The faults and checks that this machine cannot run, each with the reason. */
  readonly skipped: readonly string[];
  /** The directory with the traces. Undefined if there was no violation, in which case they are deleted. */
  readonly traceDir: string | undefined;
  /** The duration of the run, including setup and teardown. */
  readonly tookMs: number;
}

/** A group of faults that are injected one at a time. Lanes run concurrently. */
interface Lane {
  readonly faults: readonly Fault[];
  /** The longest pause between two faults, in milliseconds. */
  readonly restMs: number;
}

/** Runs the chaos test, and stops at the first violation. It ends all its processes, even after an error. */
export async function runChaos(settings: ChaosSettings): Promise<ChaosResult> {
  const startedAt = now();
  const testbed = await Testbed.create(settings);
  const checker = new ChaosChecker();
  const faults = new Map<string, number>();
  const skipped = typeof testbed.disk === 'string' ? [`disk full: ${testbed.disk}`] : [];
  if (goMissing !== undefined) skipped.push(`Porcupine: ${goMissing}`);
  const found = (): string[] => [...checker.violations, ...testbed.violations()];
  const { end } = settings;
  /** Returns true if `work` succeeds. A failure counts as a violation and ends fault injection. */
  const guarded = async (work: Promise<void>): Promise<boolean> => {
    try {
      await work;
      return true;
    } catch (error) {
      checker.violations.add(error instanceof Error ? (error.stack ?? error.message) : String(error));
      end.abort();
      return false;
    }
  };
  try {
    await guarded(testbed.start());
    const endsAt = now() + settings.ms;
    const random = createRandom(settings.seed);
    const nodeFaults = [
      ...NODE_FAULTS,
      ...(typeof testbed.disk === 'string' ? [] : DISK_FAULTS),
      ...(settings.ms < MIN_MS_FOR_SCRUBS ? [] : SCRUB_FAULTS),
    ];
    const lanes: readonly Lane[] = [
      { faults: nodeFaults, restMs: 5_000 },
      { faults: NETWORK_FAULTS, restMs: 5_000 },
      // Shorter pauses make leases change hands while the cluster is healthy and only their holders are faulty.
      { faults: CLIENT_FAULTS, restMs: 1_500 },
      { faults: CONNECTION_FAULTS, restMs: 3_000 },
    ];
    for (const { name } of lanes.flatMap((lane) => lane.faults)) faults.set(name, 0);
    const injecting = lanes.map((lane) =>
      guarded(runLane(testbed, lane, createRandom(nextUint32(random)), faults, end.signal)),
    );
    const done = new AbortController();
    const checkForEnd = (): void => {
      const due = [...faults].filter(([, count]) => count === 0).map(([name]) => name);
      if (!end.signal.aborted && due.length > 0 && now() > endsAt + OVERTIME_MS) {
        checker.violations.add(`these faults could not be injected despite repeated attempts: ${due.join(', ')}`);
      }
      if (found().length > 0 || (due.length === 0 && now() >= endsAt)) end.abort();
    };
    const monitoring = guarded(monitor(testbed, checker, settings.print, checkForEnd, done.signal));
    const succeeded = await Promise.all(injecting);
    if (succeeded.every((each) => each) && found().length === 0) await guarded(heal(testbed, checker));
    done.abort();
    await monitoring;
    for (const event of testbed.tail.read(true)) checker.add(event);
    checker.check(Infinity);
    if (goMissing === undefined && found().length === 0) await guarded(checkWithPorcupine(testbed, settings));
  } finally {
    await testbed.close(found().length > 0);
  }
  const violations = found();
  const traceDir = violations.length > 0 ? testbed.home : undefined;
  return { violations, counts: checker.counts, faults, skipped, traceDir, tookMs: now() - startedAt };
}

/** Ends all faults. Then every node must serve, the clients must exit cleanly, and all states must converge. */
async function heal(testbed: Testbed, checker: ChaosChecker): Promise<void> {
  testbed.log('all faults have ended');
  testbed.nodes.heal();
  await untilServing(testbed);
  // Porcupine needs readers that overlap, and a busy machine may have granted little between the faults.
  await until(`${MIN_JOINED_READERS} readers to join others`, () => checker.joinedReaders.size >= MIN_JOINED_READERS, {
    limitMs: RECOVERY_TIMEOUT_MS,
  });
  await Promise.all(testbed.workers.map((worker) => worker.end(RECOVERY_TIMEOUT_MS)));
  await testbed.nodes.untilEqual(RECOVERY_TIMEOUT_MS);
}

/** Gives the event logs to Porcupine, an independent linearizability checker. Throws unless it accepts them. */
async function checkWithPorcupine({ home }: Testbed, settings: ChaosSettings): Promise<void> {
  const report = await run(['go', 'run', '.', home], join(settings.package, 'test/suites/chaos/porcupine'));
  settings.print(report.trimEnd());
}

/** Injects the faults of one lane, with a pause before each, until `end` is aborted. */
async function runLane(
  testbed: Testbed,
  { faults, restMs }: Lane,
  random: Random,
  counts: Map<string, number>,
  end: AbortSignal,
): Promise<void> {
  const schedule = new FaultSchedule(faults, random);
  const wait = async (from: Random, lowMs: number, highMs: number): Promise<void> => {
    await pause(nextInt(from, lowMs, highMs), undefined, { signal: end }).catch(() => undefined);
  };
  for (;;) {
    await wait(random, 500, restMs);
    if (end.aborted) return;
    const fault = schedule.next();
    const { name } = fault;
    // Each fault has its own random stream, so the number of its draws does not change later faults.
    const own = createRandom(nextUint32(random));
    const ports: FaultPorts = { testbed, random: own, pause: (lowMs, highMs) => wait(own, lowMs, highMs) };
    testbed.log(`${name} …`);
    if (await fault.inject(ports)) counts.set(name, (counts.get(name) ?? 0) + 1);
    else schedule.repeat(fault);
    testbed.log(`${name} has ended`);
  }
}

/** Periodically checks the clients' events and the nodes' state hashes, until `done` is aborted. */
async function monitor(
  testbed: Testbed,
  checker: ChaosChecker,
  print: (line: string) => void,
  checkForEnd: () => void,
  done: AbortSignal,
): Promise<void> {
  const startedAt = now();
  let reportAt = startedAt + REPORT_MS;
  while (!done.aborted) {
    await pause(CHECK_INTERVAL_MS, undefined, { signal: done }).catch(() => undefined);
    for (const event of testbed.tail.read()) checker.add(event);
    checker.check(now());
    await testbed.nodes.compareHashes();
    checkForEnd();
    if (now() < reportAt) continue;
    reportAt += REPORT_MS;
    const { calls, grants, claims, writes, stale } = checker.counts;
    const found = checker.violations.size + testbed.violations().length;
    print(
      `${Math.round((now() - startedAt) / 1_000)} s: ${calls} calls, ${grants} grants, ${claims} claims, ${writes} writes, ${stale} stale writes rejected, ${found} violations`,
    );
  }
}

/** Waits until an acquire of a new domain succeeds through each node. */
async function untilServing(testbed: Testbed): Promise<void> {
  for (const node of testbed.nodes.all) {
    const requestId = randomUUID() as RequestId;
    const domain = `healed/${node.name}` as Domain;
    const call = { type: 'acquire', domain, requestId, holder: 'run', ttlMs: 3_000, metadata: [], ...PLAIN } as const;
    await until(
      `${node.name} to grant again after all faults had ended`,
      async () => {
        const sent = testbed.nodes.cluster.call(node, { ...call, seenRevision: ZERO_REVISION }, 5_000);
        return await sent.then(({ answer }) => answer.outcome.type === 'granted').catch(() => false);
      },
      { limitMs: RECOVERY_TIMEOUT_MS },
    );
  }
}
