/** Nodes that fail halfway. The cluster must keep granting, and its tools must not misjudge it. */
import type { Domain } from '../../../../../src/base/ids.js';
import { checkKept } from '../../checkers/kept.js';
import { allowsStop, healthProblems } from '../../checkers/verdicts.js';
import { Actor } from '../../clients/actor.js';
import type { SimMember } from '../../member.js';
import type { Impairment } from '../../network/impairments.js';
import type { Step } from '../../observation.js';
import type { Parameters } from '../../parameters.js';
import { between, pick } from '../../random.js';
import { fleetOverrides } from './fleet.js';
import { DOMAIN, type Scenario, type Stage } from './stage.js';

const DEFAULT_TTL_MS = 15_000;
/** While two voters and the path between them are intact, no time without a grant is longer. */
const MAX_GAP_MS = 5_000;
/** The tools are asked after this long, and an allowed stop is watched for as long. */
const FAULT_MS = 15_000;
/** Longer than the deposed leader's election timeout, and shorter than the time for which it is shunned. */
const SPLIT_MS = 1_200;
/** A blocked connection outlasts its fault by at most the keepalive's timeout. */
const RECOVERY_MS = 26_000;

const CYCLE_MS = 250;
const DOMAINS = Array.from({ length: 64 }, (_, at) => `cycle${at + 1}` as Domain);
/** Every seventh acquire needs a full packet. */
const LARGE_EVERY = 7;
const LARGE = { filler: 'x'.repeat(2_000) };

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
  'process mostly paused': (stage, victim) => {
    stage.begin(pauseAgainAndAgain(stage, victim));
  },
};

/** One scenario for each fault of one node, and those in which all nodes have the same fault. */
export const HALF_BROKEN_SCENARIOS: readonly Scenario[] = [
  ...Object.entries(FAULTS).map(([name, fault]): Scenario => ({
    name: `one node: ${name}`,
    weight: 4,
    overrides,
    run: (stage, leader) => surviveOneNode(stage, leader, fault),
  })),
  { name: 'a challenge ends in a split vote', weight: 4, overrides, run: splitVote },
  {
    name: 'all nodes: wrong MTU',
    weight: 4,
    overrides,
    run: (stage) => keepLeader(stage, impairing(WRONG_MTU), MAX_GAP_MS),
  },
  {
    name: 'all nodes: slow disk',
    weight: 4,
    overrides,
    run: (stage) =>
      keepLeader(
        stage,
        (_, { disk }) => {
          disk.delaySyncs(between(stage.random, 300, 900));
        },
        Infinity,
      ),
  },
];

function overrides(parameters: Parameters): Partial<Parameters> {
  const network = { ...parameters.network, reorder: false, duplicate: 0, replay: 0, spikeChance: 0 };
  const fleet = fleetOverrides(parameters, [DOMAIN, ...DOMAINS], 1);
  return { ...fleet, network, codecs: true, upgrades: 1_000, costs: parameters.costs };
}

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
  const asksForVotes = ({ effects }: Step): boolean =>
    effects.some((effect) => effect.type === 'send' && effect.message.type === 'vote');
  await new Promise<void>((resolve) => {
    stepTriggers.when(Infinity, asksForVotes, resolve);
  });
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

/** No node would do better, so no follower may challenge the leader, and the cluster must say what is wrong. */
async function keepLeader(stage: Stage, fault: Fault, maxGapMs: number): Promise<void> {
  const { members, report, stepTriggers } = stage.world;
  const load = await Load.start(stage, Infinity);
  const challenges = ({ effects, context: { raft } }: Step): boolean =>
    raft.leader !== undefined && effects.some((effect) => effect.type === 'send' && effect.message.type === 'preVote');
  stepTriggers.when(FAULT_MS, challenges, () => {
    report({ code: 'CHALLENGE', text: 'a follower challenged its leader, although all have the same fault' });
  });
  for (const member of members) fault(stage, member);
  const gapMs = await load.longestGapMs(FAULT_MS);
  if (gapMs > maxGapMs) report({ code: 'GAP', text: `nothing was granted for ${gapMs.toFixed(0)} ms` });
  if ((await healthProblems(stage)).length === 0)
    report({ code: 'VERDICT', text: 'health finds no problem, although all nodes have one' });
  for (const { disk } of members) disk.delaySyncs(0);
  await recover(stage, load);
}

async function recover(stage: Stage, load: Load): Promise<void> {
  load.stop();
  stage.world.network.wire.impairments.clear();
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

/** A client that reaches all nodes. It holds one lease, and keeps acquiring and releasing others. */
class Load {
  readonly held: Awaited<ReturnType<Actor['hold']>>;
  readonly #stage: Stage;
  readonly #grantedAt: number[] = [];
  #isStopped = false;

  private constructor(stage: Stage, held: Load['held']) {
    this.#stage = stage;
    this.held = held;
  }

  /** Resolves once the load is steady, at a random moment between two echoes. */
  static async start(stage: Stage, largeEvery: number): Promise<Load> {
    const client = stage.world.clients.join('load', (ports) => new Actor(ports));
    const load = new Load(stage, await stage.orWaitForever(client.hold(DOMAIN, DEFAULT_TTL_MS)));
    stage.begin(load.#run(client, largeEvery));
    await stage.wait(between(stage.random, 4_000, 9_000));
    return load;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Waits for `ms`, and returns the longest part of that time without a grant. */
  async longestGapMs(ms: number): Promise<number> {
    const { scheduler } = this.#stage.world;
    const from = scheduler.now;
    await this.#stage.wait(ms);
    const times = [from, ...this.#grantedAt.filter((at) => at > from), scheduler.now];
    return Math.max(...times.slice(1).map((at, before) => at - (times[before] ?? at)));
  }

  async #run(client: Actor, largeEvery: number): Promise<void> {
    const cycle = async (number: number): Promise<void> => {
      const domain = DOMAINS[number % DOMAINS.length] ?? DOMAIN;
      const lease = await client.hold(domain, DEFAULT_TTL_MS, 0, number % largeEvery === 0 ? LARGE : {});
      if (lease === undefined) return;
      this.#grantedAt.push(this.#stage.world.scheduler.now);
      await lease.release();
    };
    for (let number = 1; !this.#isStopped; number++) {
      this.#stage.begin(cycle(number));
      await this.#stage.wait(CYCLE_MS);
    }
  }
}
