/** An idle fleet on nodes of finite capacity. A third of its clients hold a lease, and the others stand by. */
import type { Domain } from '../../../../../src/base/ids.js';
import {
  MAX_APPEND_BYTES,
  MAX_PARKED_CALLS,
  MAX_UNAPPLIED_ENTRIES,
  MAX_UNCOMMITTED_BYTES,
} from '../../../../../src/base/limits.js';
import {
  NODE_CHECKS_PER_SECOND,
  NODE_POLLS_PER_SECOND,
  WAITER_GRACE_MS,
} from '../../../../../src/base/protocol-times.js';
import type { Lease } from '../../../../../src/client/lease/lease.js';
import { forbidChallenges } from '../../checkers/challenges.js';
import { checkKept } from '../../checkers/kept.js';
import { checkTraffic } from '../../checkers/traffic.js';
import { Actor } from '../../clients/actor.js';
import type { SimMember } from '../../member.js';
import type { Parameters } from '../../parameters.js';
import { costsAt } from '../../processor.js';
import { between } from '../../random.js';
import { DOMAIN, type Scenario, type Stage } from './stage.js';

const DOMAINS = Array.from({ length: 10 }, (_, at) => `fleet${at + 1}` as Domain);
const WAITERS_PER_DOMAIN = 2;
/** Each client stands for this many, because the nodes are this many times slower. */
const SCALE = 150;
const TTL_MS = 15_000;
/** The mean interval between the starts of two clients. */
const JOIN_MS = 750;
/** A node is paused or down for this long. */
const OUTAGE_MS = 2_000;
/** Longer than any of these scenarios. */
const DURATION_MS = 12 * TTL_MS;

/** A released domain is in use again after this long, if a waiter is connected. It allows for one slow renewal. */
const MAX_UNUSED_MS = 3_000;

/** All nodes stall for this long, which is more than two attempts of a call take. */
const STALL_MS = 3_200;
const CALLERS = ['caller1', 'caller2', 'caller3'];

interface Fleet {
  readonly leases: readonly (Lease | undefined)[];
  /** Gets the lease of a waiter when it is granted. */
  readonly successors: Map<Domain, Lease | undefined>;
}

/** Scenarios in which a brief fault must neither cost a lease nor leave the cluster overloaded. */
export const FLEET_SCENARIOS: readonly Scenario[] = [
  fleetScenario('idle fleet, leader paused', async (stage, leader) => {
    leader.pause();
    await stage.wait(OUTAGE_MS);
    leader.resume();
  }),
  fleetScenario('idle fleet, leader killed', killAndRestart),
  fleetScenario('idle fleet, rolling restart', (stage) => restartInTurn(stage, OUTAGE_MS)),
  fleetScenario('idle fleet, calls time out', timeOutCalls),
  { name: 'idle fleet, handoffs after a crash', overrides, run: handOffAfterCrash },
];

function fleetScenario(name: string, fault: (stage: Stage, leader: SimMember) => Promise<void>): Scenario {
  return {
    name,
    overrides,
    async run(stage) {
      const { report } = stage.world;
      const { leases, successors } = await startFleet(stage);
      await checkTraffic(
        () => measureTraffic(stage),
        async () => fault(stage, await stage.leader()),
        report,
      );
      checkKept(leases, report);

      // The waiters' polls have all ages by now, and each must yield a lease that its holder can renew.
      await Promise.all(leases.map(async (lease) => lease?.release()));
      await stage.wait(TTL_MS / 3);
      checkKept(
        DOMAINS.map((domain) => successors.get(domain)),
        report,
      );
    },
  };
}

/** Kills the leader, and starts it again after a short outage. */
export async function killAndRestart(stage: Stage, leader: SimMember): Promise<void> {
  leader.kill({ lose: 'none', inFlight: 'lost' });
  await stage.wait(OUTAGE_MS);
  leader.start();
}

/** Stops and starts each node, with a pause of `gapMs` after each. */
export async function restartInTurn(stage: Stage, gapMs: number): Promise<void> {
  for (const member of stage.world.members) {
    const { boot } = member;
    member.stop();
    while (member.boot === boot || !member.listening) await stage.settle();
    await stage.wait(gapMs);
  }
}

/** The holders release while the waiters of a crashed leader stay away. Each domain also has a waiter that is present. */
async function handOffAfterCrash(stage: Stage): Promise<void> {
  const { clients, report } = stage.world;
  const { leases, successors } = await startFleet(stage);
  const leader = await stage.leader();
  leader.kill({ lose: 'none', inFlight: 'lost' });
  await stage.leader(leader);
  const present = clients.join('present', (ports) => new Actor(ports));
  await present.hold(DOMAIN, TTL_MS);
  const succeed = async (domain: Domain): Promise<void> => {
    successors.set(domain, await present.hold(domain, TTL_MS, DURATION_MS));
  };
  for (const domain of DOMAINS) stage.begin(succeed(domain));
  await stage.wait(OUTAGE_MS / 2);
  const handOff = async (lease: Lease | undefined): Promise<void> => {
    if (lease === undefined) return;
    await lease.release();
    await stage.wait(MAX_UNUSED_MS);
    if (successors.has(lease.domain as Domain)) return;
    report({ code: 'UNUSED', text: `no waiter has learned of ${lease.domain} ${MAX_UNUSED_MS} ms after its release` });
  };
  await Promise.all(leases.map(handOff));
  leader.start();
}

/** A few clients make a call while all nodes stall. Their timeouts must cost no node a second handshake. */
async function timeOutCalls(stage: Stage): Promise<void> {
  const { members, clients, report } = stage.world;
  const callers = CALLERS.map((name) => clients.join(name, (ports) => new Actor(ports)));
  const call = (caller: Actor): Promise<unknown> => caller.hold('fleet1' as Domain, TTL_MS);
  // The first response tells each caller the pace.
  for (const caller of callers) await call(caller);
  for (const member of members) member.pause();
  const calls = callers.map(call);
  await stage.wait(STALL_MS);
  for (const member of members) member.resume();
  await Promise.all(calls);
  for (const { node, handshakes } of members) {
    for (const name of CALLERS) {
      const count = handshakes.filter((peer) => peer.startsWith(`${name}:`)).length;
      if (count > 1) report({ code: 'STORM', text: `${name} made ${count} handshakes with ${node}` });
    }
  }
}

function overrides(parameters: Parameters): Partial<Parameters> {
  return fleetOverrides(parameters, [DOMAIN, ...DOMAINS], SCALE);
}

/** The fleet is the only workload, and its nodes have the production limits on calls. Each client stands for `scale`. */
export function fleetOverrides(
  { clients, replica }: Parameters,
  domains: readonly Domain[],
  scale: number,
): Partial<Parameters> {
  return {
    clients: { ...clients, pipeline: true, workers: 0, rawSessions: 0, watchers: 0, domains: 0, reserved: domains },
    replica: {
      ...replica,
      maxAppendBytes: MAX_APPEND_BYTES,
      maxHeldCalls: MAX_PARKED_CALLS,
      maxUnappliedEntries: MAX_UNAPPLIED_ENTRIES,
      maxUncommittedBytes: MAX_UNCOMMITTED_BYTES,
      pollsPerSecond: NODE_POLLS_PER_SECOND / scale,
      waiterGraceMs: WAITER_GRACE_MS,
    },
    costs: costsAt(scale),
    checksPerSecond: NODE_CHECKS_PER_SECOND / scale,
    durationMs: DURATION_MS,
    faultWeights: [],
    waitForAllLeases: false,
  };
}

/** Starts the clients one by one, and returns once the traffic of the start has ended. */
async function startFleet(stage: Stage): Promise<Fleet> {
  const join = async (name: string): Promise<Actor> => {
    await stage.wait(between(stage.random, 0.5, 1.5) * JOIN_MS);
    return stage.world.clients.join(name, (ports) => new Actor(ports));
  };
  forbidChallenges(stage.world, TTL_MS, 'it is only busy');
  const leases = [];
  const successors = new Map<Domain, Lease | undefined>();
  const succeed = async (waiter: Actor, domain: Domain): Promise<void> => {
    successors.set(domain, await waiter.hold(domain, TTL_MS, DURATION_MS));
  };
  for (const domain of DOMAINS) {
    leases.push(await (await join(`${domain}-holder`)).hold(domain, TTL_MS));
    for (let at = 1; at <= WAITERS_PER_DOMAIN; at++) stage.begin(succeed(await join(`${domain}-waiter${at}`), domain));
  }
  await stage.wait(TTL_MS / 3);
  return { leases, successors };
}

/** Returns what all clients send during the next TTL, as a share of one node's capacity. */
async function measureTraffic(stage: Stage): Promise<number> {
  const totalMs = (): number => stage.world.members.reduce((sum, { trafficMs }) => sum + trafficMs, 0);
  const beforeMs = totalMs();
  await stage.wait(TTL_MS);
  return (totalMs() - beforeMs) / TTL_MS;
}
