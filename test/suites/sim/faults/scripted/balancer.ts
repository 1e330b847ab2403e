/** A holder that knows one address: a load balancer whose health check has not yet noticed a frozen node. */
import { checkKept } from '../../checkers/kept.js';
import { Actor } from '../../clients/actor.js';
import type { SimMember } from '../../member.js';
import type { Parameters } from '../../parameters.js';
import { between, pick } from '../../random.js';
import { type BalancerKind, SimBalancer } from '../../rpc/balancer.js';
import { SURVIVED_PICKS } from '../../../../support/survived-picks.js';
import { DOMAIN, type Scenario, type Stage } from './stage.js';

const DEFAULT_TTL_MS = 15_000;
/** A new connection that takes longer than any renewal may, before it is overdue. The lease survives it all the same. */
const SLOW_CONNECT_MS = 6_000;

/** The scenarios of a client behind a load balancer. */
export const BALANCER_SCENARIOS: readonly Scenario[] = [
  { name: 'balancer picks a frozen node', weight: 8, overrides, run: pickFrozenNode },
  { name: 'balancer connects slowly', overrides, run: connectSlowly },
];

function overrides({ clients }: Parameters): Partial<Parameters> {
  return {
    clients: { ...clients, pipeline: true, workers: 0, rawSessions: 0, watchers: 0 },
    durationMs: 120_000,
    faultWeights: [],
    waitForAllLeases: false,
  };
}

function joinBehindBalancer(stage: Stage, kind: BalancerKind, first: SimMember): [Actor, SimBalancer] {
  const { clients, scheduler } = stage.world;
  const balancer = new SimBalancer(kind, scheduler, () => first);
  return [clients.join('balanced', (ports) => new Actor({ ...ports, servers: () => [balancer] })), balancer];
}

/** The holder's node freezes, and gets the next few connections too. */
async function pickFrozenNode(stage: Stage, leader: SimMember): Promise<void> {
  const { ttlMs, picks } = pick(stage.random, SURVIVED_PICKS);
  const frozen = pick(stage.random, stage.world.members);
  const [holder, balancer] = joinBehindBalancer(stage, pick(stage.random, ['tcp', 'http'] as const), frozen);
  const lease = await stage.orWaitForever(holder.hold(DOMAIN, ttlMs));
  await stage.wait(between(stage.random, 0, ttlMs / 2));

  frozen.pause();
  const lastBadConnection = balancer.accepted + picks;
  const healthy = frozen === leader ? stage.other(leader) : leader;
  balancer.pick = () => (balancer.accepted <= lastBadConnection ? frozen : healthy);
  await stage.wait(ttlMs);
  checkKept([lease], stage.world.report);
  frozen.resume();
}

/** Each new connection looks silent at first. The late responses must teach the client to keep one. */
async function connectSlowly(stage: Stage, leader: SimMember): Promise<void> {
  const { report } = stage.world;
  const frozen = stage.other(leader);
  const [holder, balancer] = joinBehindBalancer(stage, 'http', frozen);
  const lease = await stage.orWaitForever(holder.hold(DOMAIN, DEFAULT_TTL_MS));

  frozen.pause();
  balancer.pick = () => leader;
  balancer.connectMs = SLOW_CONNECT_MS;
  await stage.wait(3 * DEFAULT_TTL_MS);
  const settled = balancer.accepted;
  await stage.wait(DEFAULT_TTL_MS);
  checkKept([lease], report);
  const further = balancer.accepted - settled;
  if (further > 0) report({ code: 'STORM', text: `a holder on a slow link has made ${further} further connections` });
  frozen.resume();
}
