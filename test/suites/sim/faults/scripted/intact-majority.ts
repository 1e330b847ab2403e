/** A majority and the links among it stay intact, and anything may happen to the rest. */
import type { Call } from '../../../../../src/base/api.js';
import { membershipOf } from '../../../../../src/raft/view.js';
import { leaderVerdicts } from '../../../../../src/replica/health/verdicts.js';
import { checkKept } from '../../checkers/kept.js';
import { allowsStop, healthProblems } from '../../checkers/verdicts.js';
import type { SimMember } from '../../member.js';
import type { Parameters } from '../../parameters.js';
import { sameMachines } from '../../profiles/alike.js';
import { between, chance, pick } from '../../random.js';
import { type PartialFaults, startPartialFaults } from '../partial.js';
import { Load, loadOverrides } from './load.js';
import type { Scenario, Stage } from './stage.js';

const MAX_GAP_MS = 5_000;
const FAULT_MS = 16_000;
/** A blocked connection outlasts its fault by the keepalive's timeout, and a verdict then needs its evidence. */
const RECOVERY_MS = 45_000;
/** Every seventh acquire needs a full packet. */
const LARGE_EVERY = 7;
const KILLED = { lose: 'none', inFlight: 'lost' } as const;

const withNodes = (nodes: number) => (parameters: Parameters) => ({
  ...loadOverrides(parameters),
  ...sameMachines(nodes),
  deaf: 'nobody' as const,
});

export const INTACT_MAJORITY_SCENARIOS: readonly Scenario[] = [3, 5].flatMap((nodes): Scenario[] => [
  { name: `intact majority of ${nodes}`, weight: 20, overrides: withNodes(nodes), run: keepGranting },
  { name: `allowed stop among ${nodes}`, weight: 10, overrides: withNodes(nodes), run: obeyTools },
]);

/** The leader is usually among them, because the faults of a follower are mostly harmless. */
function drawFaulty(stage: Stage, leader: SimMember): SimMember[] {
  const first = chance(stage.random, 750) ? leader : stage.other(leader);
  return stage.world.members.length === 3 ? [first] : [first, stage.other(first)];
}

async function keepGranting(stage: Stage, leader: SimMember): Promise<void> {
  const { world, random } = stage;
  const load = await Load.start(stage, LARGE_EVERY);
  const variant = pick(random, ['under load', 'under load', 'after renewals only', 'from a cold start'] as const);
  world.coverage.count(`partial faults ${variant}`);
  if (variant === 'after renewals only') {
    load.pause();
    await stage.wait(between(random, 1_000, 3_000));
  }
  if (variant === 'from a cold start') {
    for (const member of world.members) member.kill(KILLED);
    for (const member of world.members) member.start();
  }
  const faults = startPartialFaults(world, random, drawFaulty(stage, leader), true);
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

/** Asks the tools right after the faults began, or later. Whatever they allow must leave a cluster that grants. */
async function obeyTools(stage: Stage, leader: SimMember): Promise<void> {
  const { world, random } = stage;
  const load = await Load.start(stage, LARGE_EVERY);
  if (chance(random, 500)) load.pause();
  await stage.wait(between(random, 1_000, 3_000));
  const faulty = drawFaulty(stage, stage.other(leader));
  const faults = startPartialFaults(world, random, faulty, false);
  await stage.wait(pick(random, [0, between(random, 0, 2_000), 10_000]));
  const target = stage.other(...faulty);
  const tool = pick(random, ['can-stop', 'can-stop', 'member remove', 'health'] as const);
  const isAllowed = await { 'can-stop': allowsStop, 'member remove': allowsRemoval, health: isHealthy }[tool](
    stage,
    target,
  );
  if (isAllowed) {
    world.coverage.count(`${tool} said yes beside partial faults`);
    if (tool === 'can-stop') target.kill(KILLED);
    load.resume();
    // A member that stands in may be slow, so no bound but progress holds.
    if ((await load.longestGapMs(FAULT_MS)) >= FAULT_MS - MAX_GAP_MS)
      world.report({
        code: 'VERDICT',
        text: `${tool} said yes for ${target.node}, and grants stopped: ${faults.description}`,
      });
    if (!target.up) target.start();
  }
  await expectRecovery(stage, load, faults);
}

async function isHealthy(stage: Stage): Promise<boolean> {
  return (await healthProblems(stage)).length === 0;
}

/** A change that has only begun needs the new voters as much as a finished one. */
async function allowsRemoval(stage: Stage, { node }: SimMember): Promise<boolean> {
  const call: Call = { type: 'changeMembers', change: { type: 'remove', node }, force: false };
  await stage.call(await stage.leader(), call);
  const lacksNode = ({ replica }: SimMember): boolean =>
    replica !== undefined &&
    !membershipOf(replica.context.raft).configuration.voters.some((voter) => voter.node === node);
  return stage.world.members.some(lacksNode);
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
    return leaderVerdicts(context).flatMap(({ condition, reason }) => (condition === 'working' ? [] : [reason]));
  };
  // A verdict from before the end of the faults may still stand.
  do await stage.wait(5_000);
  while (problems().length > 0 && world.scheduler.now < deadline);
  if (problems().length > 0)
    world.report({ code: 'LIVE', text: `${problems().join('; ')}, after: ${faults.description}` });
}
