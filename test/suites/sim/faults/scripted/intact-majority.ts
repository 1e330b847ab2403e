/** A majority and the links among it stay intact, and anything may happen to the rest. */
import { STATE_LIMITS } from '../../../../../src/base/limits.js';
import { sameMember } from '../../../../../src/core/raft/member.js';
import { membershipOf } from '../../../../../src/core/raft/view.js';
import { verdictOn } from '../../../../../src/core/replica/health/verdicts.js';
import { checkKept } from '../../checkers/kept.js';
import { allowsRemoval, allowsStop, healthProblems, isReadyVoter, PROBE_DELAY_MS } from '../../checkers/verdicts.js';
import type { SimMember } from '../../member.js';
import { isListed } from '../../membership.js';
import type { Parameters } from '../../parameters.js';
import { sameMachines } from '../../profiles/alike.js';
import { withDefaultTimes } from '../../profiles/default-times.js';
import { between, chance, pick } from '../../random.js';
import type { World } from '../../world.js';
import { type PartialFaults, startPartialFaults } from '../partial.js';
import { Load, loadOverrides, withDefaultSnapshots } from './load.js';
import type { Scenario, Stage } from './stage.js';

const MAX_GAP_MS = 5_000;
const FAULT_MS = 16_000;
/** A blocked connection outlasts its fault by the keepalive's timeout, and a verdict then needs its evidence. */
const RECOVERY_MS = 45_000;
/** Every seventh acquire needs a full packet. */
const LARGE_EVERY = 7;
const KILLED = { lose: 'none', inFlight: 'lost' } as const;

/** The capacities of intact links: 1, 10, 100 and 1 000 Mbit/s. */
const BYTES_PER_SECOND = [125e3, 125e4, 125e5, 125e6];

const withFiveNodes =
  (overrides: typeof loadOverrides) =>
  (parameters: Parameters): Partial<Parameters> => ({ ...overrides(parameters), ...sameMachines(5), deaf: 'nobody' });

/** Every ordinary seed ends with one of these two, but few of those seeds have five nodes. */
export const INTACT_MAJORITY_SCENARIOS: readonly Scenario[] = [
  { name: 'intact majority of 5', weight: 20, overrides: withFiveNodes(loadOverrides), run: keepGranting },
  { name: 'allowed stop among 5', weight: 10, overrides: withFiveNodes(withDefaultSnapshots), run: obeyTools },
];

/** Whether a majority is left if another voter fails. */
export function survivesFault(world: World): boolean {
  return votersOf(world).spare > 0;
}

/** The last phase of an ordinary seed. The promised times assume the default settings, so the members restart with those. */
export async function restartAndTestMajority(stage: Stage): Promise<void> {
  const { world, random } = stage;
  const parameters = withDefaultTimes(world.parameters);
  const asksTools = chance(random, 300);
  // A stop may leave a slow disk in the majority, which tiny snapshots would keep busy.
  world.restartWith({ ...parameters, ...(asksTools ? withDefaultSnapshots : loadOverrides)(parameters) });
  const change = { leasesPerPrincipal: STATE_LIMITS.leasesPerPrincipal };
  while ((await stage.call(await stage.leader(), { type: 'changeLimits', change })) === undefined) await stage.settle();
  world.coverage.count('partial faults in an ordinary seed');
  await (asksTools ? obeyTools(stage) : keepGranting(stage));
}

/** Returns the voters that still have a machine, and how many of those a majority can spare. */
function votersOf(world: World): { readonly voters: readonly SimMember[]; readonly spare: number } {
  const raft = world.leader()?.replica?.context.raft;
  const listed = raft === undefined ? [] : membershipOf(raft).configuration.voters;
  const voters = world.members.filter(
    ({ gone, member }) => !gone && member !== undefined && listed.some((voter) => sameMember(voter, member)),
  );
  return { voters, spare: voters.length - (Math.floor(listed.length / 2) + 1) };
}

/** Gives each direction of each link a capacity, and starts the load. */
function startLoad(stage: Stage): Promise<Load> {
  const { world, random } = stage;
  const common = chance(random, 700) ? pick(random, BYTES_PER_SECOND) : undefined;
  for (const from of world.members)
    for (const to of stage.others(from))
      world.network.wire.impairments.setCapacity(from.node, to.node, common ?? pick(random, BYTES_PER_SECOND));
  return Load.start(stage, LARGE_EVERY);
}

/** Draws the members outside the intact majority. The faults of a follower are mostly harmless, so few draws spare the leader. */
async function drawMajority(stage: Stage, leaderPerMille: number): Promise<Record<'intact' | 'faulty', SimMember[]>> {
  const { world, random } = stage;
  const leader = await stage.leader();
  const { voters, spare } = votersOf(world);
  const outside = chance(random, leaderPerMille) ? [leader] : [];
  while (outside.length < spare)
    outside.push(
      pick(
        random,
        voters.filter((voter) => !outside.includes(voter)),
      ),
    );
  const intact = voters.filter((voter) => !outside.includes(voter));
  return { intact, faulty: stage.others(...intact).filter((member) => !member.gone && isListed(leader, member)) };
}

async function keepGranting(stage: Stage): Promise<void> {
  const { world, random } = stage;
  const load = await startLoad(stage);
  const variant = pick(random, ['under load', 'under load', 'after renewals only', 'from a cold start'] as const);
  world.coverage.count(`partial faults ${variant}`);
  if (variant === 'after renewals only') {
    load.pause();
    await stage.wait(between(random, 1_000, 3_000));
  }
  const { faulty } = await drawMajority(stage, 700);
  if (variant === 'from a cold start') {
    for (const member of world.members) member.kill(KILLED);
    for (const member of world.members.filter(({ gone }) => !gone)) member.start();
  }
  const faults = startPartialFaults(stage, faulty, true);
  const fail = (code: string, text: string): void => {
    world.report({ code, text: `${text}, ${variant}: ${faults.description}` });
  };
  if (variant === 'after renewals only') await stage.wait(FAULT_MS);
  load.resume();
  const gapMs = await load.longestGapMs(FAULT_MS);
  if (gapMs > MAX_GAP_MS) fail('GAP', `nothing was granted for ${gapMs.toFixed(0)} ms`);
  checkKept([load.held], ({ code, text }) => {
    fail(code, text);
  });
  await expectRecovery(stage, load, faults);
}

const TOOLS = {
  'can-stop': allowsStop,
  'member remove': allowsRemoval,
  health: isHealthy,
  '/readyz/voter': areOthersReady,
};

/** Asks the tools right after the faults began, or later. Whatever they allow must leave a cluster that grants. */
async function obeyTools(stage: Stage): Promise<void> {
  const { world, random } = stage;
  const load = await startLoad(stage);
  if (chance(random, 500)) load.pause();
  await stage.wait(between(random, 1_000, 3_000));
  const { intact, faulty } = await drawMajority(stage, 0);
  const faults = startPartialFaults(stage, faulty, false);
  await stage.wait(pick(random, [0, between(random, 0, 2_000), 10_000]));
  const tool = pick(random, ['can-stop', 'can-stop', 'member remove', 'health', '/readyz/voter'] as const);
  // A probe sees only the node's own link to the leader, so it says nothing about the stop of that leader.
  const targets = tool === '/readyz/voter' ? intact.filter((member) => member !== world.leader()) : intact;
  const target = pick(random, targets);
  if (tool === '/readyz/voter' && faults.hasLinkFault) await stage.wait(PROBE_DELAY_MS);
  const isAllowed = await TOOLS[tool](stage, target);
  if (isAllowed) {
    world.coverage.count(`${tool} said yes beside partial faults`);
    if (tool === 'can-stop' || tool === '/readyz/voter') await stopForNow(stage, target);
    load.resume();
    // A member that stands in may be slow, so no bound but progress holds.
    const isStalled = async (): Promise<boolean> => (await load.longestGapMs(FAULT_MS)) >= FAULT_MS - MAX_GAP_MS;
    if ((await isStalled()) && (await isStalled()))
      world.report({
        code: 'VERDICT',
        text: `${tool} said yes for ${target.node}, and grants stopped: ${faults.description}`,
      });
    target.gone = false;
    target.start();
  }
  await expectRecovery(stage, load, faults);
}

/** A leader that stops in order still votes for its successor. A member that is gone is not restarted. */
async function stopForNow(stage: Stage, member: SimMember): Promise<void> {
  member.gone = true;
  member.stop();
  await Promise.race([stage.until(() => !member.up), stage.wait(MAX_GAP_MS)]);
  member.kill(KILLED);
}

/** A disruption budget allows a stop if all other voters pass their probes. */
async function areOthersReady(stage: Stage, target: SimMember): Promise<boolean> {
  const others = votersOf(stage.world).voters.filter((voter) => voter !== target);
  const answers = await Promise.all(others.map((voter) => isReadyVoter(stage, voter)));
  return others.length > 0 && !answers.includes(false) && stage.world.leader() !== target;
}

async function isHealthy(stage: Stage): Promise<boolean> {
  return (await healthProblems(stage)).length === 0;
}

/** When the faults end, every voter must work again without an operator. */
async function expectRecovery(stage: Stage, load: Load, faults: PartialFaults): Promise<void> {
  const { world } = stage;
  load.stop();
  faults.end();
  const deadline = world.scheduler.now + RECOVERY_MS;
  const problems = (): string[] => {
    const context = world.leader()?.replica?.context;
    if (context === undefined) return ['there is no leader'];
    // An earlier phase may have left the leader with members whose machine or directory is lost. After an unfinished
    // replacement, such a member has the name of a present one.
    return world.members
      .filter((each) => !each.gone && isListed(world.leader(), each))
      .flatMap(({ member }) => (member && verdictOn(context, member)) ?? [])
      .filter(({ condition }) => condition !== 'working')
      .map(({ reason }) => reason);
  };
  // A verdict from before the end of the faults may still stand.
  do await stage.wait(5_000);
  while (problems().length > 0 && world.scheduler.now < deadline);
  if (problems().length > 0)
    world.report({ code: 'LIVE', text: `${problems().join('; ')}, after: ${faults.description}` });
}
