/** An idle fleet that leaves its nodes little CPU to spare. It may lose leases in a fault, but must then calm down. */
import type { Domain } from '../../../../../src/base/ids.js';
import { Actor } from '../../clients/actor.js';
import type { Parameters } from '../../parameters.js';
import { fleetOverrides, killAndRestart, restartInTurn } from './fleet.js';
import type { Scenario, Stage } from './stage.js';

const DOMAINS = Array.from({ length: 30 }, (_, at) => `crowd${at + 1}` as Domain);
const CLIENTS_PER_DOMAIN = 3;
/** The fleet stands for 10 000 clients. */
const SCALE = 111;
/** Without TLS, a handshake costs about three renewals. The idle fleet then takes about a fifth of a core. */
const COSTS = { connectionMs: 45, callMs: 10, messageMs: 7 };
const TTL_MS = 15_000;
const JOIN_MS = 400;
/** During the faults, the nodes together have this many times the CPU that the idle fleet takes. */
const HEADROOM = 1.5;
const RESTART_GAP_MS = 5_000;
/** The fleet must be calm this long after the last restart. */
const CALM_AFTER_MS = 300_000;
/** A calm fleet takes at most this many times its idle CPU. */
const TOLERANCE = 1.25;
const DURATION_MS = 40 * TTL_MS;

/** The nodes share one core. The leader is killed, and all nodes then restart in turn. */
export const OVERLOAD_SCENARIO: Scenario = { name: 'overloaded fleet', overrides, run };

function overrides(parameters: Parameters): Partial<Parameters> {
  const fleet = fleetOverrides(parameters, DOMAINS, SCALE);
  // One message stands for a hundred, and delays Raft's timers for as long. A real node runs them in between.
  const replica = { ...parameters.replica, ...fleet.replica, electionMinMs: 2_000, electionMaxMs: 4_000 };
  return { ...fleet, replica, costs: COSTS, durationMs: DURATION_MS };
}

async function run(stage: Stage): Promise<void> {
  const { cores, report } = stage.world;
  const fleet = await startFleet(stage);
  const idle = await measure(stage, fleet);
  cores.sharedPart = HEADROOM * idle.cpu;
  await killAndRestart(stage, await stage.leader());
  await stage.wait(TTL_MS);
  await restartInTurn(stage, RESTART_GAP_MS);
  await stage.wait(CALM_AFTER_MS);
  const after = await measure(stage, fleet);
  cores.sharedPart = undefined;
  if (after.cpu <= TOLERANCE * idle.cpu && after.losses === 0) return;
  const load = `${(after.cpu / idle.cpu).toFixed(2)} times its idle CPU`;
  report({
    code: 'STORM',
    text: `the fleet still takes ${load}, with ${after.handshakes} handshakes and ${after.losses} losses`,
  });
}

interface Fleet {
  losses: number;
}

/** Each client competes for its domain again when it has lost it. */
async function startFleet(stage: Stage): Promise<Fleet> {
  const fleet = { losses: 0 };
  const compete = async (actor: Actor, domain: Domain): Promise<never> => {
    for (;;) {
      const lease = await stage.orWaitForever(actor.hold(domain, TTL_MS, DURATION_MS));
      await new Promise((resolve) => {
        lease.signal.addEventListener('abort', resolve);
      });
      await stage.orWaitForever(true);
      fleet.losses++;
    }
  };
  for (const domain of DOMAINS) {
    for (let at = 1; at <= CLIENTS_PER_DOMAIN; at++) {
      await stage.wait(JOIN_MS);
      stage.begin(
        compete(
          stage.world.clients.join(`${domain}-${at}`, (ports) => new Actor(ports)),
          domain,
        ),
      );
    }
  }
  await stage.wait(TTL_MS);
  return fleet;
}

/** Returns what the fleet does during the next two TTLs. The CPU is a share of one whole core. */
async function measure(stage: Stage, fleet: Fleet): Promise<{ cpu: number; handshakes: number; losses: number }> {
  const ms = 2 * TTL_MS;
  const { cores, members } = stage.world;
  const countHandshakes = (): number => members.reduce((sum, { handshakes }) => sum + handshakes.length, 0);
  const before = { demandMs: cores.demandMs, handshakes: countHandshakes(), losses: fleet.losses };
  await stage.wait(ms);
  return {
    cpu: (cores.demandMs - before.demandMs) / ms,
    handshakes: countHandshakes() - before.handshakes,
    losses: fleet.losses - before.losses,
  };
}
