/** Nodes that fail halfway. The cluster must keep granting, and its tools must not misjudge it. */
import { forbidChallenges } from '../../checkers/challenges.js';
import { checkKept } from '../../checkers/kept.js';
import { allowsStop, healthProblems } from '../../checkers/verdicts.js';
import type { SimMember } from '../../member.js';
import { type Impairment, SHARING_CONNECTIONS } from '../../network/impairments.js';
import type { Step } from '../../observation.js';
import { sameMachines } from '../../profiles/alike.js';
import { between, chance, pick } from '../../random.js';
import type { World } from '../../world.js';
import { Load, loadOverrides as overrides, withDefaultSnapshots } from './load.js';
import type { Scenario, Stage } from './stage.js';

/** While two voters and the path between them are intact, no time without a grant is longer. */
const MAX_GAP_MS = 5_000;
/** The tools are asked after this long, and an allowed stop is watched for as long. */
const FAULT_MS = 15_000;
/** Two of these end before a slow disk saves its next snapshot. */
const PERIOD_MS = 10_000;
/** Longer than the deposed leader's election timeout, and shorter than the time for which it is shunned. */
const SPLIT_MS = 1_200;
/** A blocked connection outlasts its fault by at most the keepalive's timeout. */
const RECOVERY_MS = 26_000;

/** Every seventh acquire needs a full packet. */
const LARGE_EVERY = 7;

/** 1 Mbit/s. */
const NARROW_BYTES_PER_SECOND = 125_000;

const WRONG_MTU: Impairment = { type: 'size', maxBytes: 1_400, sparesClients: false };

type Fault = (stage: Stage, victim: SimMember) => void;

const impairing =
  (impairment: Impairment): Fault =>
  ({ world }, { node }) => {
    world.network.wire.impairments.set(node, impairment);
  };

const FAULTS: Readonly<Record<string, Fault>> = {
  'wrong MTU': impairing(WRONG_MTU),
  'wrong MTU to peers': impairing({ ...WRONG_MTU, sparesClients: true }),
  'append stream blocked': impairing({ type: 'stream', kind: 'append' }),
  'control stream blocked': impairing({ type: 'stream', kind: 'control' }),
  'forward stream blocked': impairing({ type: 'stream', kind: 'forward' }),
  'echo stream blocked': impairing({ type: 'stream', kind: 'echo' }),
  '64 kbit/s': impairing({ type: 'bandwidth', bytesPerSecond: 8_000 }),
  '20 % loss': impairing({ type: 'loss', perMille: 200 }),
  '40 % loss': impairing({ type: 'loss', perMille: 400 }),
  'link down every other second': impairing({ type: 'flapping', upMs: 1_000, downMs: 1_000 }),
  'link down now and then': impairing({ type: 'flapping', upMs: 3_000, downMs: 700 }),
  'disk nearly full': (_, victim) => {
    victim.freeBytes = 0;
  },
  'nobody can dial it': ({ world }, victim) => {
    const { impairments } = world.network.wire;
    impairments.set(victim.node, { type: 'stream', kind: 'client' });
    // Only new processes have never reached it, and it leads again if it is the first to campaign.
    for (const other of world.members.filter((member) => member !== victim)) {
      impairments.setLink(other.node, victim.node, { type: 'dial' });
      other.kill({ lose: 'none', inFlight: 'lost' });
      other.start();
    }
  },
  'process mostly paused': (stage, victim) => {
    stage.begin(pauseAgainAndAgain(stage, victim));
  },
};

/** One scenario for each fault of one node, and those in which all nodes have the same fault. */
export const HALF_BROKEN_SCENARIOS: readonly Scenario[] = [
  ...Object.entries(FAULTS).map(([name, fault]): Scenario => ({
    name: `one node: ${name}`,
    overrides,
    run: (stage, leader) => surviveOneNode(stage, leader, fault),
  })),
  { name: 'a challenge ends in a split vote', overrides, run: splitVote },
  {
    name: 'a stuck leader feeds one follower',
    overrides: (parameters) => ({ ...overrides(parameters), ...sameMachines(5) }),
    run: feedOneFollower,
  },
  { name: 'only the deposed leader can lead', overrides, run: reelect },
  { name: 'a transfer beside a wrong MTU', overrides, run: transferToFitVoter },
  { name: 'small entries hide a wrong MTU', overrides: withDefaultSnapshots, run: replaceBeforeLargeEntry },
  { name: 'all nodes: lossy links', overrides, run: surviveLossEverywhere },
  {
    name: 'all nodes: wrong MTU',
    overrides,
    run: (stage) => keepLeader(stage, impairing(WRONG_MTU), [MAX_GAP_MS, MAX_GAP_MS]),
  },
  {
    name: 'all nodes: slow disk',
    overrides: withDefaultSnapshots,
    run(stage) {
      const syncMs = between(stage.random, 300, 2_000);
      return keepLeader(
        stage,
        (_, { disk }) => {
          disk.delaySyncs(syncMs);
        },
        // A grant may wait for a snapshot that began before the disk was known to be slow.
        [500 + 3 * syncMs, 500 + syncMs],
      );
    },
  },
  { name: 'all nodes: slow links', overrides, run: electOverSlowLinks },
  { name: 'all nodes: narrow links', overrides, run: burstOverNarrowLinks },
  {
    name: 'all nodes: connections forgotten',
    overrides,
    run: (stage) =>
      keepGranting(stage, ({ members, network }) => {
        for (const { node } of members) network.forgetConnections(node);
      }),
  },
  {
    name: 'no heartbeat reaches a follower',
    overrides,
    run: (stage, { node: leader }) =>
      keepGranting(stage, ({ members, network: { wire } }) => {
        for (const { node } of members) wire.impairments.setLink(leader, node, { type: 'stream', kind: 'control' });
      }),
  },
  {
    name: 'no call reaches the leader',
    overrides,
    run: (stage, { node: leader }) =>
      keepGranting(stage, ({ members, network: { wire } }) => {
        wire.impairments.set(leader, { type: 'stream', kind: 'client' });
        for (const { node } of members) wire.impairments.setLink(node, leader, { type: 'stream', kind: 'forward' });
      }),
  },
];

async function surviveOneNode(stage: Stage, leader: SimMember, fault: Fault): Promise<void> {
  const { report } = stage.world;
  const load = await Load.start(stage, LARGE_EVERY);
  const victim = pick(stage.random, [leader, stage.other(leader)]);
  fault(stage, victim);
  const gapMs = await load.longestGapMs(FAULT_MS);
  if (gapMs > MAX_GAP_MS) {
    const isHealthy = (await healthProblems(stage)).length === 0 && (await load.longestGapMs(MAX_GAP_MS)) >= MAX_GAP_MS;
    if (isHealthy) report({ code: 'VERDICT', text: 'health calls a cluster healthy that grants nothing' });
    report({ code: 'GAP', text: `nothing was granted for ${gapMs.toFixed(0)} ms, beside two intact voters` });
  }
  checkKept([load.held], report);

  const intact = stage.other(victim);
  if (await allowsStop(stage, intact)) {
    stage.world.coverage.count('stop allowed beside a faulty node');
    // The simulator restarts a process that stops by itself, so this one is killed.
    intact.kill({ lose: 'none', inFlight: 'lost' });
    const afterMs = await load.longestGapMs(FAULT_MS);
    if (afterMs > MAX_GAP_MS)
      report({
        code: 'VERDICT',
        text: `can-stop allowed a stop after which nothing was granted for ${afterMs.toFixed(0)} ms`,
      });
    intact.start();
  }
  await recover(stage, load);
}

/** The deposed leader has the longest log, and campaigns while its challengers cannot reach each other. */
async function splitVote(stage: Stage, leader: SimMember): Promise<void> {
  const { network, report, stepTriggers } = stage.world;
  const load = await Load.start(stage, LARGE_EVERY);
  impairing(WRONG_MTU)(stage, leader);
  await nextCandidate(stage);
  const followers = stage.others(leader);
  const links = followers.flatMap((from) => followers.filter((to) => to !== from).map((to) => [from, to] as const));
  const deposedIn = leader.replica?.context.raft.hard.term ?? Infinity;
  const leadsAgain = ({ process, context: { raft } }: Step): boolean =>
    process === leader.process && raft.role.type === 'leader' && raft.hard.term > deposedIn;
  stepTriggers.when(SPLIT_MS, leadsAgain, () => {
    report({ code: 'CHALLENGE', text: 'a leader that could not commit won the next election at once' });
  });
  for (const [from, to] of links) network.partition(from.node, to.node);
  await stage.wait(SPLIT_MS);
  for (const [from, to] of links) network.healLink(from.node, to.node);
  await stage.wait(MAX_GAP_MS);
  await recover(stage, load);
}

/** The challenger lacks entries of the deposed leader, and the third disk hangs. A shunned leader is better than none. */
async function reelect(stage: Stage, leader: SimMember): Promise<void> {
  const { network, report } = stage.world;
  const load = await Load.start(stage, 1);
  impairing({ type: 'stream', kind: 'append' })(stage, leader);
  const challenger = await nextCandidate(stage);
  const resume = stage.stall([stage.other(leader, challenger)]);
  network.wire.impairments.clear();
  // The connections that the fault has blocked stay blocked for a while.
  const gapMs = await load.longestGapMs(RECOVERY_MS);
  if (gapMs >= RECOVERY_MS - MAX_GAP_MS) report({ code: 'GAP', text: 'the only node that can lead is never elected' });
  resume();
  await recover(stage, load);
}

/** Of five nodes, one is down and two get no entries. They need the follower that gets them, and has the longest log. */
async function feedOneFollower(stage: Stage, leader: SimMember): Promise<void> {
  const { network, report } = stage.world;
  const load = await Load.start(stage, 1);
  const [down, , ...starved] = stage.others(leader);
  down?.kill({ lose: 'none', inFlight: 'lost' });
  for (const { node } of starved) network.wire.impairments.setLink(leader.node, node, WRONG_MTU);
  const gapMs = await load.longestGapMs(FAULT_MS);
  if (gapMs > MAX_GAP_MS)
    report({ code: 'GAP', text: `nothing was granted for ${gapMs.toFixed(0)} ms, beside three intact voters` });
  down?.start();
  await recover(stage, load);
}

/** Resolves to the next member that asks for votes. */
function nextCandidate({ world }: Stage): Promise<SimMember> {
  return new Promise((resolve) => {
    for (const member of world.members) {
      const asksForVotes = ({ process, effects }: Step): boolean =>
        process === member.process &&
        effects.some((effect) => effect.type === 'send' && effect.message.type === 'vote');
      world.stepTriggers.when(Infinity, asksForVotes, () => {
        resolve(member);
      });
    }
  });
}

/** Only small entries are written, so the log of the unfit follower is as long as the other one's. */
async function transferToFitVoter(stage: Stage, leader: SimMember): Promise<void> {
  const load = await Load.start(stage, Infinity);
  const unfit = stage.other(leader);
  impairing(WRONG_MTU)(stage, unfit);
  await stage.wait(MAX_GAP_MS);
  stage.begin(stage.call(leader, { type: 'transferLeadership', to: undefined }));
  if ((await stage.leader(leader)) === unfit)
    stage.world.report({ code: 'CHALLENGE', text: 'the leadership went to a voter that gets no large messages' });
  await recover(stage, load);
}

/**
 * The leader still commits, because all entries are small. The first large one would stop all grants. Snapshots must be rare
 * here, because a recent chunk excuses a late echo.
 */
async function replaceBeforeLargeEntry(stage: Stage, leader: SimMember): Promise<void> {
  const load = await Load.start(stage, Infinity);
  impairing(WRONG_MTU)(stage, leader);
  await stage.wait(FAULT_MS);
  if (stage.world.leader() === leader)
    stage.world.report({ code: 'CHALLENGE', text: 'a leader that can send no large message has stayed' });
  await recover(stage, load);
}

/** Some paths are late by chance, so challenges may happen. They must not keep the cluster from granting. */
async function surviveLossEverywhere(stage: Stage): Promise<void> {
  const { members, report } = stage.world;
  const load = await Load.start(stage, LARGE_EVERY);
  for (const member of members) impairing({ type: 'loss', perMille: 100 })(stage, member);
  // Lossy links work for a few seconds by chance, so `health` gets several tries.
  let problems = 0;
  for (let round = 0; round < 4; round++) {
    const gapMs = await load.longestGapMs(FAULT_MS / 2);
    if (gapMs >= FAULT_MS / 2) report({ code: 'GAP', text: `nothing was granted for ${gapMs.toFixed(0)} ms` });
    if (problems === 0) problems = (await healthProblems(stage)).length;
  }
  if (problems === 0) report({ code: 'VERDICT', text: 'health finds no problem, although all links are lossy' });
  await recover(stage, load);
}

/** A round trip takes longer than the election timeout. The cluster must elect a leader, and keep it. */
async function electOverSlowLinks(stage: Stage, leader: SimMember): Promise<void> {
  const { members, network, report } = stage.world;
  const load = await Load.start(stage, Infinity);
  const ms = between(stage.random, 200, 800);
  for (const from of members)
    for (const to of stage.others(from)) network.wire.impairments.setLink(from.node, to.node, { type: 'delay', ms });
  leader.kill({ lose: 'none', inFlight: 'lost' });
  leader.start();
  await stage.wait(2 * FAULT_MS);
  const elected = stage.world.leader();
  const gapMs = await load.longestGapMs(FAULT_MS);
  if (gapMs > MAX_GAP_MS)
    report({ code: 'GAP', text: `nothing was granted for ${gapMs.toFixed(0)} ms, at a delay of ${ms.toFixed(0)} ms` });
  if (stage.world.leader() !== elected)
    report({ code: 'CHALLENGE', text: 'the leader changed, although all links are equally slow' });
  await recover(stage, load);
}

/** A burst fills the links, and the followers miss it because their connections break. It may take as long as its bytes do. */
async function burstOverNarrowLinks(stage: Stage, leader: SimMember): Promise<void> {
  const { members, network, report } = stage.world;
  const load = await Load.start(stage, Infinity);
  for (const from of members)
    for (const to of stage.others(from))
      network.wire.impairments.setCapacity(from.node, to.node, NARROW_BYTES_PER_SECOND);
  await stage.wait(3_000);
  const leadership = leader.replica?.context.leadership;
  const bytes = Load.burst(stage, leader);
  if (chance(stage.random, 500)) {
    await stage.wait(between(stage.random, 20, 300));
    network.sever(leader.node);
  }
  const gapMs = await load.longestGapMs(2 * FAULT_MS);
  const sendingMs = (1_000 * bytes * SHARING_CONNECTIONS) / NARROW_BYTES_PER_SECOND;
  if (gapMs > sendingMs + MAX_GAP_MS)
    report({
      code: 'GAP',
      text: `nothing was granted for ${gapMs.toFixed(0)} ms, after a burst of ${sendingMs.toFixed(0)} ms`,
    });
  checkKept([load.held], report);
  if (leader.replica?.context.leadership !== leadership)
    report({ code: 'CHALLENGE', text: 'the leader changed, although all links are equally narrow' });
  await recover(stage, load);
}

async function keepGranting(stage: Stage, fault: (world: World) => void): Promise<void> {
  const { report } = stage.world;
  const load = await Load.start(stage, LARGE_EVERY);
  fault(stage.world);
  const gapMs = await load.longestGapMs(FAULT_MS);
  if (gapMs > MAX_GAP_MS) report({ code: 'GAP', text: `nothing was granted for ${gapMs.toFixed(0)} ms` });
  checkKept([load.held], report);
  await recover(stage, load);
}

/**
 * No node would do better, so no follower may challenge the leader, and the cluster must say what is wrong. `maxGapsMs` has one
 * limit for each period of the fault.
 */
async function keepLeader(stage: Stage, fault: Fault, maxGapsMs: readonly number[]): Promise<void> {
  const { members, report } = stage.world;
  const load = await Load.start(stage, Infinity);
  forbidChallenges(stage.world, maxGapsMs.length * PERIOD_MS, 'all have the same fault');
  const leadership = stage.world.leader()?.replica?.context.leadership;
  for (const member of members) fault(stage, member);
  const gapsMs = [];
  for (const maxMs of maxGapsMs) {
    const gapMs = await load.longestGapMs(PERIOD_MS);
    if (gapMs > maxMs) gapsMs.push(gapMs);
  }
  if (stage.world.leader()?.replica?.context.leadership !== leadership)
    report({ code: 'CHALLENGE', text: 'the leader stepped down, although all nodes have the same fault' });
  for (const gapMs of gapsMs) report({ code: 'GAP', text: `nothing was granted for ${gapMs.toFixed(0)} ms` });
  if ((await healthProblems(stage)).length === 0)
    report({ code: 'VERDICT', text: 'health finds no problem, although all nodes have one' });
  for (const { disk } of members) disk.delaySyncs(0);
  await recover(stage, load);
}

async function recover(stage: Stage, load: Load): Promise<void> {
  load.stop();
  stage.world.network.wire.impairments.clear();
  for (const member of stage.world.members) member.freeBytes = Infinity;
  await stage.wait(RECOVERY_MS);
}

async function pauseAgainAndAgain(stage: Stage, member: SimMember): Promise<void> {
  const { scheduler } = stage.world;
  for (const endsAt = scheduler.now + 3 * FAULT_MS; scheduler.now < endsAt;) {
    member.pause();
    await stage.wait(800);
    member.resume();
    await stage.wait(200);
  }
}
