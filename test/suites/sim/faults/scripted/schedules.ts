/** Replicas run one scheduled job through the production client, while they, the nodes or the clocks fail. */
import type { ScheduleOptions } from '../../../../../src/client/lease/schedule.js';
import { type JobCall, type NextRuns, runProblems } from '../../checkers/runs.js';
import { Actor } from '../../clients/actor.js';
import type { SimMember } from '../../member.js';
import { between, chance, pick } from '../../random.js';
import { Restore, saveBackup } from '../restore.js';
import { DOMAIN, type Scenario, type Stage, TTL_MS } from './stage.js';

const PERIOD_MS = 1_000;
const YEAR_MS = 365 * 86_400_000;
/** The leader follows a small step of its own clock. */
const SMALL_STEP_MS = 700;
/** The time in which a schedule must have caught up after its faults. It covers a TTL and the longest delay that they cause. */
const CATCH_UP_MS = 60_000;
const POWER_LOSS = { lose: 'unsynced', inFlight: 'lost' } as const;

const overrides: NonNullable<Scenario['overrides']> = ({ clients }) => ({
  clients: { ...clients, workers: 1, watchers: 0, rawSessions: 0, pauseMs: [200, 1_000] },
  durationMs: 4 * CATCH_UP_MS,
  faultWeights: [],
  deaf: 'nobody',
});

export const SCHEDULE_SCENARIOS: readonly Scenario[] = [
  { name: 'a schedule beside crashes', weight: 10, overrides, run: surviveCrashes },
  { name: 'a schedule beside a wrong leader clock', overrides, run: outvoteLeaderClock },
  { name: 'a schedule beside a fast clock and a dead node', overrides, run: outvoteFastClock },
  { name: 'a schedule beside wrong clocks everywhere', overrides, run: outlastWrongClocks },
  { name: 'a schedule runs only the latest', overrides, run: runLatest },
  { name: 'a schedule changes in a deployment', overrides, run: deploy },
  { name: 'a schedule is restored', overrides: (all) => ({ ...overrides(all), codecs: true }), run: restore },
];

/** The replicas of one job, and the calls that they have seen. */
class Job {
  readonly calls: JobCall[] = [];
  /** How many of a thousand calls throw. */
  failsPerMille = 0;
  readonly #stage: Stage;
  /** The true wall clock at the simulation's time 0. */
  readonly #startUnixMs: number;
  #started = 0;

  constructor(stage: Stage, { machine }: SimMember) {
    this.#stage = stage;
    this.#startUnixMs = machine.wallMs - stage.world.scheduler.now;
  }

  get unixMs(): number {
    return this.#startUnixMs + this.#stage.world.scheduler.now;
  }

  start(options: ScheduleOptions = {}): Actor {
    const { world, random } = this.#stage;
    const replica = world.clients.join(`replica${++this.#started}`, (ports) => new Actor(ports));
    const ignore = (): void => undefined;
    const all = { everyMs: PERIOD_MS, ttlMs: TTL_MS, onError: ignore, onRetry: ignore, ...options };
    const running = replica.schedule(DOMAIN, all, async ({ token }, { dueAt, attempt }, pause) => {
      const call: JobCall = {
        token: Number(token),
        dueAtUnixMs: dueAt.getTime(),
        attempt,
        startedAt: world.scheduler.now,
      };
      this.calls.push(call);
      this.check(call.dueAtUnixMs <= this.unixMs + SMALL_STEP_MS, `run ${call.dueAtUnixMs} began before it was due`);
      await pause(between(random, 10, 300));
      // The third attempt fails only through a fault, which bounds the delays.
      call.end = { at: world.scheduler.now, hasSucceeded: attempt > 2 || !chance(random, this.failsPerMille) };
      if (!call.end.hasSucceeded) throw new Error('the job has failed');
    });
    this.#stage.begin(running);
    return replica;
  }

  /** Waits for the success of a run that is due after now. */
  async expectCatchUp(): Promise<void> {
    const fromUnixMs = this.unixMs;
    const hasCaughtUp = (): boolean =>
      this.calls.some(({ dueAtUnixMs, end }) => dueAtUnixMs > fromUnixMs && end?.hasSucceeded);
    await Promise.race([this.#stage.until(hasCaughtUp), this.#stage.wait(CATCH_UP_MS)]);
    this.check(hasCaughtUp(), `no new run has succeeded within ${CATCH_UP_MS} ms`);
  }

  checkCalls(mayFollow: NextRuns = (earlier, due) => due === earlier + PERIOD_MS, isLatestOnly = false): void {
    for (const problem of runProblems(this.calls, mayFollow, isLatestOnly)) this.check(false, problem);
  }

  check(holds: boolean, text: string): void {
    if (!holds) this.#stage.world.report({ code: 'RUN', text });
  }
}

async function surviveCrashes(stage: Stage, first: SimMember): Promise<void> {
  const { world, random } = stage;
  const job = new Job(stage, first);
  let replicas = [job.start(), job.start(), job.start()];
  await job.expectCatchUp();
  job.failsPerMille = 400;
  for (let faults = 0; faults < 3; faults++) {
    const known = job.calls.length;
    // Most faults fall into a job.
    await Promise.race([stage.until(() => job.calls.length > known), stage.wait(2 * PERIOD_MS)]);
    const fault = pick(random, ['replicas die', 'replicas pause', 'nodes die', 'transfer'] as const);
    if (fault === 'replicas die') for (const replica of replicas) replica.stop();
    if (fault === 'replicas pause') for (const replica of replicas) replica.halt('stopped');
    if (fault === 'nodes die') for (const member of world.members) member.kill(POWER_LOSS);
    if (fault === 'transfer') await stage.transferLeadership(await stage.leader());
    await stage.wait(between(random, 500, 2 * TTL_MS));
    if (fault === 'replicas die') replicas = [job.start(), job.start()];
    if (fault === 'replicas pause') for (const replica of replicas) replica.resume('stopped');
    if (fault === 'nodes die') for (const member of world.members) member.start();
  }
  job.failsPerMille = 0;
  await job.expectCatchUp();
  job.checkCalls();
}

/** The clock stays wrong. Half of the schedules are created under it. */
async function outvoteLeaderClock(stage: Stage, leader: SimMember): Promise<void> {
  const { world, random } = stage;
  const job = new Job(stage, leader);
  const isCreatedLater = chance(random, 500);
  if (!isCreatedLater) {
    job.start();
    await job.expectCatchUp();
  }
  leader.machine.jumpWall(pick(random, [-1, 1]) * pick(random, [SMALL_STEP_MS, 3_600_000, YEAR_MS]));
  job.start();
  await stage.wait(3 * PERIOD_MS);
  await job.expectCatchUp();
  job.checkCalls();
  world.correctClocks();
}

/** A bare majority is left, so the right clocks are no majority. */
async function outvoteFastClock(stage: Stage, leader: SimMember): Promise<void> {
  const { world } = stage;
  const job = new Job(stage, leader);
  job.start();
  await job.expectCatchUp();
  const followers = world.members.filter((member) => member !== leader);
  const down = followers.slice(0, Math.floor(followers.length / 2));
  for (const member of down) member.kill(POWER_LOSS);
  await stage.wait(12 * PERIOD_MS);
  leader.machine.jumpWall(3_600_000);
  await stage.wait(3 * PERIOD_MS);
  await job.expectCatchUp();
  job.checkCalls();
  world.correctClocks();
  for (const member of down) member.start();
}

async function outlastWrongClocks(stage: Stage, leader: SimMember): Promise<void> {
  const { world, random } = stage;
  const job = new Job(stage, leader);
  job.start();
  await job.expectCatchUp();
  const wrongMs = pick(random, [-YEAR_MS, YEAR_MS]);
  for (const { machine } of world.members) machine.jumpWall(wrongMs);
  if (chance(random, 500)) await stage.transferLeadership(leader);
  await stage.wait(between(random, 3, 8) * PERIOD_MS);
  world.correctClocks();
  await job.expectCatchUp();
  job.checkCalls();
}

async function runLatest(stage: Stage, leader: SimMember): Promise<void> {
  const { world, random } = stage;
  const job = new Job(stage, leader);
  const replica = job.start({ latestOnly: true });
  await job.expectCatchUp();
  // A waiter that is no longer connected must not be granted a run, which would then have to expire.
  await stage.wait(PERIOD_MS / 2);
  replica.stop();
  const nodesDie = chance(random, 500);
  if (nodesDie) for (const member of world.members) member.kill(POWER_LOSS);
  await stage.wait(8 * PERIOD_MS);
  if (nodesDie) for (const member of world.members) member.start();
  const [known, returnedUnixMs] = [job.calls.length, job.unixMs];
  job.start({ latestOnly: true });
  await job.expectCatchUp();
  const outdated = job.calls.slice(known).find(({ dueAtUnixMs }) => dueAtUnixMs < returnedUnixMs - 2 * PERIOD_MS);
  job.check(outdated === undefined, `run ${outdated?.dueAtUnixMs ?? 0} began, although later ones were due`);
  job.checkCalls(undefined, true);
}

/** The old period is far longer, so a change that reached back would cause runs that were never due. */
async function deploy(stage: Stage, leader: SimMember): Promise<void> {
  const { random } = stage;
  const [oldMs, newMs] = [4 * PERIOD_MS, 700];
  const job = new Job(stage, leader);
  const old = job.start({ everyMs: oldMs });
  await job.expectCatchUp();
  // With a backlog, the old schedule's runs must survive the change.
  const hasBacklog = chance(random, 500);
  if (hasBacklog) old.stop();
  else {
    job.start({ everyMs: newMs });
    // Between its release and its next acquire, the old replica names no schedule.
    await stage.step(leader, ({ context }) => context.lease.leases.has(DOMAIN));
    await stage.step(leader, ({ context }) => !context.lease.leases.has(DOMAIN));
    old.halt('stopped');
    await stage.wait(between(random, 100, 500));
    old.resume('stopped');
  }
  await stage.wait(between(random, 2.5, 3.5) * oldMs);
  const changedUnixMs = job.unixMs;
  if (hasBacklog) job.start({ everyMs: newMs });
  else old.stop();
  await stage.wait(4 * oldMs);
  await job.expectCatchUp();
  job.checkCalls((earlier, due) => {
    const nextOld = (Math.floor(earlier / oldMs) + 1) * oldMs;
    return (
      due === nextOld || (due % newMs === 0 && due > changedUnixMs && due < nextOld + newMs && nextOld > changedUnixMs)
    );
  });
  const [last, beforeLast] = job.calls.map(({ dueAtUnixMs }) => dueAtUnixMs).toReversed();
  job.check((last ?? 0) - (beforeLast ?? 0) === newMs, 'the old schedule has outlived its replicas');
}

/** The runs after the backup are repeated, and those during the outage follow. */
async function restore(stage: Stage, leader: SimMember): Promise<void> {
  const { world, random } = stage;
  const job = new Job(stage, leader);
  const replica = job.start();
  await job.expectCatchUp();
  const backup = await stage.orWaitForever(saveBackup(leader));
  await stage.wait(2 * PERIOD_MS);
  replica.stop();
  const lastDueUnixMs = Math.max(...job.calls.splice(0).map(({ dueAtUnixMs }) => dueAtUnixMs));
  await stage.wait(3 * PERIOD_MS);
  stage.lostDisks.loseAll(random, new Restore(world, backup, undefined));
  await stage.leader();
  job.start();
  await job.expectCatchUp();
  const firstDueUnixMs = Math.min(...job.calls.map(({ dueAtUnixMs }) => dueAtUnixMs));
  job.check(firstDueUnixMs <= lastDueUnixMs, `the runs between ${lastDueUnixMs} and ${firstDueUnixMs} are lost`);
  job.checkCalls();
}
