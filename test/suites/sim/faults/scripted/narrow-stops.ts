/** Stops that are safe a moment earlier or later. Random faults rarely fall into these moments. */
import { checkKept } from '../../checkers/kept.js';
import { allowsRemoval, allowsStop, isReadyVoter, PROBE_DELAY_MS } from '../../checkers/verdicts.js';
import type { SimMember } from '../../member.js';
import type { Impairment } from '../../network/impairments.js';
import { between, chance, pick } from '../../random.js';
import { Load, loadOverrides, withDefaultSnapshots } from './load.js';
import { KILLED, scenario, wipe } from './repair-kit.js';
import type { Scenario, Stage } from './stage.js';

const WATCHED_MS = 8_000;
const LINK_FAULTS: readonly Impairment[] = [
  { type: 'size', maxBytes: 1_400, sparesClients: true },
  { type: 'stream', kind: 'append' },
];

export const NARROW_STOP_SCENARIOS: readonly Scenario[] = [
  { name: 'a removal beside a draining voter', overrides: loadOverrides, run: removeBesideDrain },
  { name: 'a removal of the only link', overrides: loadOverrides, run: removeOnlyLink },
  { name: 'a probe in a quiet cluster', overrides: loadOverrides, run: probeQuietVoter },
  { name: 'a stop beside full disks', overrides: loadOverrides, run: stopBesideFullDisks },
  { name: 'a stop beside a slow disk', overrides: withDefaultSnapshots, run: stopBesideSlowDisk },
  { name: 'a stop beside a hung disk', overrides: loadOverrides, run: stopBesideHungDisk },
  scenario('a stop right after a repair', stopAfterRepair),
];

/** The draining voter still passes every test, but exits right after the change. */
async function removeBesideDrain(stage: Stage, leader: SimMember): Promise<void> {
  const load = await Load.start(stage, Infinity);
  const draining = stage.other(leader);
  const removed = stage.other(leader, draining);
  draining.dispatch({ type: 'draining' });
  const isRemoved = await allowsRemoval(stage, removed);
  draining.kill(KILLED);
  const gapMs = await load.longestGapMs(WATCHED_MS);
  if (gapMs > WATCHED_MS / 2 && isRemoved)
    stage.world.report({ code: 'VERDICT', text: 'the leader removed a voter while another was shutting down' });
  load.stop();
  draining.start();
}

/** The followers cannot reach each other, so they can form no majority without the leader, which does not know that. */
async function removeOnlyLink(stage: Stage, leader: SimMember): Promise<void> {
  const load = await Load.start(stage, Infinity);
  const one = stage.other(leader);
  const another = stage.other(leader, one);
  stage.partition([one], [another]);
  stage.partition([another], [one]);
  await stage.wait(PROBE_DELAY_MS);
  if ((await allowsRemoval(stage, leader)) && (await load.longestGapMs(WATCHED_MS)) > WATCHED_MS / 2)
    stage.world.report({
      code: 'VERDICT',
      text: `the removal of ${leader.node} left voters that cannot reach each other`,
    });
  load.stop();
}

/** Clients only renew, so nothing but the probe can show the follower's fault before the cluster needs that follower. */
async function probeQuietVoter(stage: Stage, leader: SimMember): Promise<void> {
  const { network, report } = stage.world;
  const load = await Load.start(stage, 1);
  load.pause();
  await stage.wait(2_000);
  const faulty = stage.other(leader);
  const impairment = pick(stage.random, LINK_FAULTS);
  if (chance(stage.random, 330)) faulty.disk.stall();
  else {
    network.wire.impairments.setLink(leader.node, faulty.node, impairment);
    await stage.wait(PROBE_DELAY_MS);
  }
  if (await isReadyVoter(stage, faulty)) {
    stage.other(leader, faulty).kill(KILLED);
    load.resume();
    if ((await load.longestGapMs(WATCHED_MS)) > WATCHED_MS / 2)
      report({ code: 'VERDICT', text: `/readyz/voter passed on ${faulty.node}, and the next stop ended all grants` });
  }
  load.stop();
}

/** No majority is intact, so nothing is granted. The leader is the only node with space, and must not be spared. */
async function stopBesideFullDisks(stage: Stage, leader: SimMember): Promise<void> {
  const load = await Load.start(stage, Infinity);
  for (const follower of stage.others(leader)) follower.freeBytes = 0;
  await stage.wait(PROBE_DELAY_MS);
  if (await allowsStop(stage, leader))
    stage.world.report({ code: 'VERDICT', text: 'can-stop spares the only node that has space' });
  load.stop();
}

/** The successor wins with the old leader's vote, and then needs the follower that has not yet stored the new term. */
async function stopBesideSlowDisk(stage: Stage, leader: SimMember): Promise<void> {
  const load = await Load.start(stage, Infinity);
  const slow = stage.other(leader);
  const syncMs = between(stage.random, 1_200, 2_000);
  slow.disk.delaySyncs(syncMs);
  await stage.wait(WATCHED_MS);
  await stage.transferLeadership(leader, stage.other(leader, slow));
  leader.kill(KILLED);
  const gapMs = await load.longestGapMs(2 * WATCHED_MS);
  if (gapMs > 1_000 + 3 * syncMs)
    stage.world.report({ code: 'GAP', text: `nothing was granted for ${gapMs.toFixed(0)} ms` });
  checkKept([load.held], stage.world.report);
  slow.disk.delaySyncs(0);
  load.stop();
}

/** The disk hangs just before the question, while its verdict is still `working`. */
async function stopBesideHungDisk(stage: Stage, leader: SimMember): Promise<void> {
  const load = await Load.start(stage, Infinity);
  load.pause();
  await stage.wait(2_000);
  const hung = stage.other(leader);
  hung.disk.stall();
  const allows = pick(stage.random, [allowsStop, allowsRemoval]);
  if (await allows(stage, stage.other(leader, hung)))
    stage.world.report({ code: 'VERDICT', text: `a stop or a removal relies on ${hung.node}, whose disk hangs` });
  load.stop();
}

/** The distant node stores each step of the repair late, and is stopped as soon as the probe allows it. */
async function stopAfterRepair(stage: Stage, leader: SimMember): Promise<void> {
  const { network, report } = stage.world;
  const wiped = stage.other(leader);
  const distant = stage.other(leader, wiped);
  network.wire.impairments.setLink(leader.node, distant.node, { type: 'delay', ms: 150 });
  wipe(wiped);
  while (!(await isReadyVoter(stage, wiped))) await stage.settle();
  distant.kill(KILLED);
  const granted = stage.acquire(leader).then(() => true);
  if ((await Promise.race([granted, stage.wait(WATCHED_MS)])) !== true)
    report({ code: 'VERDICT', text: `/readyz/voter passed on ${wiped.node}, and the next stop ended all grants` });
  distant.start();
}
