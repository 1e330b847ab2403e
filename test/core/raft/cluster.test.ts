/**
 * Random events on the Raft cores of the scenario harness. Unlike the simulator's replicas, these cores accept any
 * change of membership, and their clocks are unrelated.
 */
// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createRandom, nextInt, type Random } from '../../../src/base/random.js';
import { listMembers, sameMember } from '../../../src/core/raft/member.js';
import type { Member } from '../../../src/core/raft/types.js';
import { isInstalling, lastIndex, membershipOf, stableIndex } from '../../../src/core/raft/view.js';
import type { SimNode } from '../../suites/scenario/harness/node.js';
import { RaftWorld, SETTINGS } from '../../suites/scenario/harness/raft-world.js';
import { member, payloadOf } from '../../suites/scenario/harness/text.js';
import { chance, pick } from '../../suites/sim/random.js';
import { configurationOf } from './kit.js';
import { sized } from '../../support/gate.js';

const NAMES = ['A', 'B', 'C', 'D', 'E', 'F', 'G'];
const SMALL = { maxAppendBytes: 100, maxInflightAppends: 4, maxInflightBytes: 300, maxUncommittedBytes: 1_000 };
const RUNS = sized(20, 100);
/** Each of these trace lines must occur once per run on average. A run without them would prove nothing. */
const EXPECTED = [/is leader/, /^put .* acked/, /^read .* acked/, /restores/, / TN /, /writes .*->/];

/** Runs random events. In two periods of three, one member is partitioned from all others. */
function disturb(world: RaftWorld, random: Random, events: number): void {
  for (let event = 0; event < events; event++) {
    if (event % 250 === 0) {
      world.network.heal();
      const isolated = pick(random, NAMES);
      if (chance(random, 667)) world.network.partition(`${isolated}/${NAMES.join('').replace(isolated, '')}`);
    }
    const node = world.node(pick(random, NAMES));
    if (node.running !== undefined) act(world, random, node);
    else if (chance(random, 300)) node.start();
    world.check();
  }
}

function act(world: RaftWorld, random: Random, node: SimNode): void {
  const { leader, hard } = node.up().raft;
  const name = String(world.clients.operations.size).padEnd(nextInt(random, 1, 40), '.');
  const dice = nextInt(random, 0, 999);
  if (dice < 120) for (let ticks = nextInt(random, 1, 3); ticks > 0; ticks--) world.tick(node);
  else if (dice < 350) node.sync();
  else if (dice < 450) world.clients.start(name, 'put', node, { type: 'propose', payload: payloadOf(name) });
  else if (dice < 480) world.clients.start(name, 'read', node);
  else if (dice < 510) compact(random, node);
  else if (dice < 513) world.crash(node, chance(random, 500));
  else if (dice < 530) node.input({ type: 'transfer', to: undefined });
  else if (dice < 535) node.input({ type: 'unreachable', to: member(pick(random, NAMES)) });
  else if (dice < 536) for (const stalled of [true, false]) node.input({ type: 'stalled', stalled });
  else if (dice < 539 && leader !== undefined) node.input({ type: 'peerDown', leader, term: hard.term });
  else if (dice < 559) changeMembers(random, node);
  else for (let packets = nextInt(random, 1, 5); packets > 0; packets--) deliver(world, random);
}

/** Saves a snapshot, and compacts a random part of the log before it. */
function compact(random: Random, node: SimNode): void {
  const { raft, appliedIndex } = node.up();
  if (node.disk.pending.length > 0 || appliedIndex <= raft.snapshot.index) return;
  node.saveSnapshot();
  node.sync();
  const index = nextInt(random, raft.log.compactionPoint.index + 1, appliedIndex);
  node.disk.compact(index);
  node.input({ type: 'compact', index });
}

/** Half of the changes give one node a random role, and the others give every node one. */
function changeMembers(random: Random, node: SimNode): void {
  const { voters, learners } = membershipOf(node.up().raft).configuration;
  const moved = chance(random, 500) ? [pick(random, NAMES)] : NAMES;
  const stays = (each: Member): boolean => !moved.includes(each.node);
  const to = { voters: voters.filter(stays), learners: learners.filter(stays), addresses: [] };
  for (const name of moved) pick(random, [to.voters, to.learners, []]).push(member(name));
  if (to.voters.length > 0) node.input({ type: 'reconfigure', to });
}

/** Delivers, duplicates or loses one packet. Most are among the oldest, so the network is slow rather than broken. */
function deliver(world: RaftWorld, random: Random): void {
  world.snapshotReports.shift()?.();
  const { inFlight } = world.network;
  const [packet] = inFlight.splice(nextInt(random, 0, Math.min(inFlight.length - 1, chance(random, 700) ? 3 : 999)), 1);
  if (packet === undefined) return;
  if (chance(random, 50)) inFlight.push(packet);
  // The replica passes no snapshot to a core that is still installing one.
  const target = world.node(packet.message.to.node).running?.raft;
  const rejected = packet.snapshot !== undefined && target !== undefined && isInstalling(target);
  if (rejected || chance(random, 80)) world.lost(packet);
  else world.deliver(packet);
  world.check();
}

/** Ends the faults and stops the removed members. The others must elect a leader, catch up and keep nothing pending. */
function recover(world: RaftWorld): void {
  world.network.heal();
  const needed = neededNodes(world);
  for (const node of world.nodes.values()) {
    if (!needed.has(node.name)) world.crash(node, true);
    else if (node.running === undefined) node.start();
  }
  for (let ticks = 0; ticks < 600 && !isIdle(world); ticks++) {
    for (const node of world.runningNodes()) world.tick(node);
    world.settle();
  }
  expect(world.invariants.violations).toEqual([]);
  expect(isIdle(world), world.trace.slice(-50).join('\n')).toBe(true);
}

/** Returns the members of the latest configuration that is known to be committed, and of any later one in any log. */
function neededNodes(world: RaftWorld): ReadonlySet<string> {
  const known = [...world.nodes.values()].flatMap(({ running, disk: { image } }) => [
    { index: image.snapshot.meta.configurationIndex, configuration: image.snapshot.meta.configuration },
    ...image.entries,
    ...(running?.raft.configurations ?? []),
  ]);
  const since = world.invariants.committedConfigurationIndex;
  const members = known.flatMap(({ index, configuration }) =>
    index < since || configuration === undefined ? [] : listMembers(configuration),
  );
  return new Set(members.map((each) => each.member.node));
}

function isIdle(world: RaftWorld): boolean {
  const leader = world.leader()?.up().raft;
  if (leader?.role.type !== 'leader') return false;
  const { rounds, uncommittedBytes, peers } = leader.role;
  const { voters, outgoing, learners } = membershipOf(leader).configuration;
  if (outgoing.length > 0 || !voters.some((voter) => sameMember(voter, leader.options.self))) return false;
  if (rounds.confirmed < rounds.issued || uncommittedBytes !== 0) return false;
  const last = lastIndex(leader);
  for (const { flow, match } of peers.values())
    if (flow.type !== 'replicate' || match < last || flow.bytes !== 0 || flow.inflight.length > 0) return false;
  return [...voters, ...learners].every(({ node }) => {
    const { raft } = world.node(node).up();
    const caughtUp = [raft.commit, stableIndex(raft), lastIndex(raft)].every((index) => index === last);
    return caughtUp && raft.hard.term === leader.hard.term && raft.persistence.held.length === 0;
  });
}

it('a cluster keeps every invariant and recovers, under crashes, a faulty network and membership changes', async () => {
  const counts = new Map(EXPECTED.map((pattern) => [pattern, 0]));
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: NAMES.length }), fc.nat(), (size, seed) => {
      const random = createRandom(seed);
      const world = new RaftWorld((message) => message);
      const members = NAMES.map((name) => member(name));
      world.settings = { ...SETTINGS, ...SMALL, electionMaxTicks: 20, seed };
      world.startAll(configurationOf(members.slice(0, size)), 0);
      for (const spare of members.slice(size)) world.join(spare);
      for (const events of [500, 1_500]) {
        disturb(world, random, events);
        recover(world);
      }
      expect(world.trace.filter((line) => line.endsWith('reports logShrank'))).toEqual([]);
      for (const [pattern, count] of counts)
        counts.set(pattern, count + world.trace.filter((line) => pattern.test(line)).length);
    }),
    { numRuns: RUNS },
  );
  // Fresh seeds need a margin, or bad luck would fail the run.
  const least = sized(RUNS, RUNS / 2);
  for (const [pattern, count] of counts) expect(count, pattern.source).toBeGreaterThanOrEqual(least);
});
