/** Multi-step faults. Each step waits for the moment at which it is most dangerous. */
import type { NodeId } from '../../../../src/base/ids.js';
import type { Random } from '../../../../src/base/random.js';
import { lastIndexOf } from '../../../../src/core/raft/log.js';
import type { SimMember } from '../member.js';
import { canLoseDisk } from '../membership.js';
import type { Step } from '../observation.js';
import { between, pick } from '../random.js';
import type { World } from '../world.js';
import type { SequenceFaultKind } from './kinds.js';
import { leaveToNewcomer, stallWithinRemoval } from './membership.js';
import { plantExpiry } from './old-expiry.js';

/** The length of a disk stall during a snapshot install, in maximum election timeouts. */
const STALL_ELECTIONS = [0.5, 2] as const;
/** The length of the followers' disk stall, in TTLs. An unrenewed lease is checkpointed and expires in that time. */
const STALL_TTLS = [0.9, 1.3] as const;
/** A leader that cannot send still receives for this fraction of the minimum election timeout. */
const DEAF_PART = 0.8;
/** A step waits for at most this many maximum election timeouts. */
const MAX_WAIT_ELECTIONS = 4;

/** Starts a multi-step fault. `member` is a randomly drawn target, which some kinds use. */
export function injectSequence(
  world: World,
  kind: SequenceFaultKind,
  member: SimMember,
  ms: number,
  random: Random,
): void {
  switch (kind) {
    case 'outage':
      outage(world, ms);
      return;
    case 'transfer cut short':
      interruptTransfer(world, random);
      return;
    case 'leaders in turn':
      isolateInTurn(world);
      return;
    case 'stall at an install':
      stallAtInstall(world, member, random);
      return;
    case 'transfer behind a stall':
      transferBehindStall(world, member);
      return;
    case 'followers stall':
      stallFollowers(world, random);
      return;
    case 'leave to a newcomer':
      leaveToNewcomer(world);
      return;
    case 'stall within a removal':
      stallWithinRemoval(world);
      return;
    case 'term without the log':
      splitTermAndLog(world, member);
      return;
    case 'transfer before the end':
      transferBeforeEnd(world);
      return;
    case 'stall before a switch':
      stallBeforeSwitch(world);
      return;
    case 'second leader unheard':
      silenceSecondLeader(world);
      return;
    case 'short appends':
      shortenAppends(world);
      return;
    case 'old expiry':
      expireLate(world);
  }
}

function expireLate(world: World): void {
  const leader = world.leader();
  if (leader?.replica === undefined || world.parameters.turnMs > 0) return;
  plantExpiry(leader, [...leader.replica.context.lease.leases.values()], 'the term before');
}

/** All machines lose power together and restart together, so the timers of all processes start at the same time. */
function outage({ members, scheduler, coverage }: World, ms: number): void {
  coverage.count('outage');
  for (const each of members) each.kill({ lose: 'unsynced', inFlight: 'lost' });
  scheduler.after(ms, () => {
    for (const each of members) if (!each.gone) each.start();
  });
}

/**
 * The target of a leadership transfer is killed before it receives TimeoutNow. No other member has a reason to
 * campaign, so the leader itself must abandon the transfer.
 */
function interruptTransfer(world: World, random: Random): void {
  const { members, stepTriggers, clients, coverage, parameters } = world;
  const leader = world.leader();
  const others = members.filter((each) => each !== leader && each.process !== undefined);
  if (leader === undefined || others.length === 0) return;
  const target = pick(random, others);
  stepTriggers.when(
    maxWaitOf(world),
    ({ effects }) =>
      effects.some(
        (effect) =>
          effect.type === 'send' && effect.message.type === 'timeoutNow' && effect.message.to.node === target.node,
      ),
    () => {
      coverage.count('hand-over cut short');
      target.kill({ lose: 'none', inFlight: 'kept' });
      world.startLater(target, between(random, 1, parameters.replica.heartbeatMs));
    },
  );
  clients.transferLeadership(target.node);
}

/**
 * The leader cannot send, but still accepts forwarded calls. As soon as a new leader serves, that one is isolated and
 * the first is reconnected. The first leader's log may then be the longer one, although it ends in an older term.
 */
function isolateInTurn(world: World): void {
  const { stepTriggers, scheduler, coverage, parameters } = world;
  const first = world.leader();
  if (first === undefined || world.members.length < 3) return;
  coverage.count('leader isolated in turn');
  const { electionMinMs } = parameters.replica;
  const reconnects = [breakLinks(world, first.node, 'from')];
  let reconnect: (() => void) | undefined = () => {
    for (const each of reconnects) each();
  };
  // Isolate the leader fully before the election starts, so that the winner does not truncate its log.
  scheduler.after(DEAF_PART * electionMinMs, () => {
    if (reconnect !== undefined) reconnects.push(breakLinks(world, first.node, 'both'));
  });
  const giveBack = (): void => {
    reconnect?.();
    reconnect = undefined;
  };
  scheduler.after(maxWaitOf(world), giveBack);
  let second: NodeId | undefined;
  stepTriggers.when(
    maxWaitOf(world),
    (step) => {
      second = serves(step) && step.process.member.node !== first.node ? step.process.member.node : undefined;
      return second !== undefined;
    },
    () => {
      if (reconnect === undefined || second === undefined) return;
      coverage.count('second leader isolated in turn');
      giveBack();
      scheduler.after(maxWaitOf(world), breakLinks(world, second, 'both'));
    },
  );
}

/**
 * A follower stays down until it needs a snapshot, and its disk stalls during the install. Its connections close before
 * the leader learns the outcome, so the leader starts a second transfer.
 */
function stallAtInstall(world: World, member: SimMember, random: Random): void {
  const { stepTriggers, coverage, network, parameters } = world;
  const { electionMinMs, electionMaxMs } = parameters.replica;
  if (member === world.leader() || !member.up) return;
  member.kill({ lose: 'none', inFlight: 'lost' });
  world.startLater(member, between(random, electionMinMs / 4, electionMinMs));
  stepTriggers.when(
    maxWaitOf(world),
    ({ process, effects }) =>
      process.member.node === member.node &&
      effects.some((effect) => effect.type === 'persist' && effect.write.install !== undefined),
    () => {
      coverage.count('disk stalled at an install');
      network.sever(member.node);
      stall(world, member, between(random, ...STALL_ELECTIONS) * electionMaxMs);
    },
  );
}

/**
 * A follower with a stalled disk holds entries in memory and is not told that they are committed. The leader compacts
 * its log past the follower's last acknowledgement. The connections are then reset, so the follower receives a snapshot
 * of entries that it already has, and its disk resumes.
 */
function transferBehindStall(world: World, member: SimMember): void {
  const { stepTriggers, scheduler, coverage, network } = world;
  const leader = world.leader();
  if (leader === undefined || member === leader || !member.up) return;
  const { node } = member;
  const maxWaitMs = maxWaitOf(world);
  const resume = stall(world, member, maxWaitMs);
  stepTriggers.when(
    maxWaitOf(world),
    ({ process, events }) =>
      process.member.node === node &&
      events.some(
        (event) => event.type === 'message' && event.message.type === 'append' && event.message.entries.length > 0,
      ),
    () => {
      const reconnect = breakLinks(world, leader.node, 'from', node);
      scheduler.after(maxWaitMs, reconnect);
      stepTriggers.when(
        maxWaitOf(world),
        ({ context: { raft } }) => {
          if (raft.role.type !== 'leader') return false;
          const peer = [...raft.role.peers.values()].find((each) => each.member.node === node);
          return peer !== undefined && peer.match < raft.log.compactionPoint.index;
        },
        () => {
          coverage.count('severed behind a stall');
          network.sever(node);
          reconnect();
          stepTriggers.when(
            maxWaitOf(world),
            ({ process, events }) => process.member.node === node && events.some(({ type }) => type === 'chunk'),
            () => {
              coverage.count('snapshot met a stalled write');
              resume();
            },
          );
        },
      );
    },
  );
}

/**
 * The disks of all followers stall. The leader still hears them and stays leader, but commits nothing. Its decisions
 * about a lease queue up behind its earlier, uncommitted ones.
 */
function stallFollowers(world: World, random: Random): void {
  const { members, coverage, parameters } = world;
  const leader = world.leader();
  if (leader === undefined || members.length < 3) return;
  coverage.count('followers stalled');
  const ms = between(random, ...STALL_TTLS) * parameters.clients.ttlMs[1];
  for (const each of members) if (each !== leader && each.up) stall(world, each, ms);
}

/**
 * The target of a leadership transfer is isolated after it raises its term, before it can request votes. The leader
 * continues without it and is then lost. The member with the longer log can learn of the higher term only from a
 * rejected pre-vote.
 */
function splitTermAndLog(world: World, target: SimMember): void {
  const { members, stepTriggers, network, clients, coverage } = world;
  const leader = world.leader();
  if (leader === undefined || leader === target || !canLoseDisk(members, leader)) return;
  let end = 0;
  const campaigns = ({ process, context: { raft } }: Step): boolean => {
    end = lastIndexOf(raft.log);
    return process === target.process && raft.role.type === 'candidate';
  };
  stepTriggers.when(maxWaitOf(world), campaigns, () => {
    breakLinks(world, target.node, 'both');
    stepTriggers.when(
      maxWaitOf(world),
      ({ process, context }) => process === leader.process && context.applied > end,
      () => {
        if (!canLoseDisk(members, leader)) return;
        coverage.count('greater term with the shorter log');
        network.sever(target.node);
        leader.kill({ lose: 'none', inFlight: 'lost' });
        world.lostLeader = leader;
      },
    );
  });
  clients.transferLeadership(target.node);
}

/** Transfers leadership when the leases that are granted from now on have nearly expired. */
function transferBeforeEnd(world: World): void {
  const { members, scheduler, clients, coverage, parameters } = world;
  scheduler.after(parameters.clients.ttlMs[0], () => {
    const target = members.find((each) => each !== world.leader());
    if (target === undefined) return;
    coverage.count('hand-over before long leases end');
    clients.transferLeadership(target.node);
  });
}

/** Like {@link stallAtInstall}, but earlier. The next transfer's chunks could reach the disk before the install. */
function stallBeforeSwitch(world: World): void {
  const { members, stepTriggers, network, coverage, parameters } = world;
  for (const member of members) {
    stepTriggers.when(
      Infinity,
      ({ process, context }) => context.raft.persistence.install !== undefined && process === member.process,
      () => {
        coverage.count('disk stalled before a switch');
        network.sever(member.node);
        stall(world, member, STALL_ELECTIONS[1] * parameters.replica.electionMaxMs);
      },
    );
  }
}

/**
 * The first leader returns with entries from its old term. The second leader's log could still win an election against
 * them, so replicating them to a majority must not commit them (Raft paper, figure 8).
 */
function silenceSecondLeader(world: World): void {
  const { members, effectTriggers, scheduler, coverage } = world;
  const first = world.leader();
  if (first === undefined || members.length < 3) return;
  const reconnect = breakLinks(world, first.node, 'from');
  scheduler.after(maxWaitOf(world), reconnect);
  shortenAppends(world);
  effectTriggers.set('second leader', (_effect, { process: { member }, context }) => {
    if (context.raft.role.type !== 'leader' || member.node === first.node) return false;
    coverage.count('second leader unheard');
    reconnect();
    scheduler.after(maxWaitOf(world), breakLinks(world, member.node, 'both'));
    return true;
  });
}

/**
 * Delivers a shortened copy of an append first, with only its entries from earlier terms (possibly none). Raft allows a
 * leader to send fewer entries than it has. The production leader's first matching append always resolves every
 * conflict, which would hide how a follower handles an append that does not.
 */
export function shortenAppends({ members, network, effectTriggers, scheduler, coverage }: World): void {
  effectTriggers.set('short appends', (effect) => {
    if (effect.type !== 'send' || effect.message.type !== 'append') return false;
    const { message } = effect;
    const { from, to, prev, term } = message;
    const entries = message.entries.filter((entry) => entry.term < term);
    if (prev.term === term || entries.length === message.entries.length) return false;
    if (network.wire.isPartitioned(from.node, to.node)) {
      // Otherwise the complete append would be queued on that link and arrive first.
      scheduler.soon(() => {
        network.sever(to.node);
      });
      return false;
    }
    if (!members.some(({ process }) => process?.member.directory === to.directory)) return false;
    coverage.count('append cut short');
    network.deliverLate({ ...message, entries });
    return false;
  });
}

/** Stalls a disk for `ms`, or until the returned function is called. */
function stall({ scheduler }: World, { disk }: SimMember, ms: number): () => void {
  disk.stall();
  const resume = (): void => {
    disk.resume();
  };
  scheduler.after(ms, resume);
  return resume;
}

/**
 * Breaks the working links from `node`, or in both directions, to the member `to` or else to all members. Returns a
 * function that restores those links.
 */
function breakLinks({ members, network }: World, node: NodeId, ways: 'from' | 'both', to?: NodeId): () => void {
  const broken = members
    .filter((other) => other.node !== node && (to === undefined || other.node === to))
    .flatMap((other) => [[node, other.node] as const, [other.node, node] as const])
    .filter(([from, end]) => (ways === 'both' || from === node) && !network.wire.isPartitioned(from, end));
  for (const [from, end] of broken) network.partition(from, end);
  return () => {
    for (const [from, end] of broken) network.healLink(from, end);
  };
}

/** The true time for which a step waits at most. */
function maxWaitOf({ parameters }: World): number {
  return MAX_WAIT_ELECTIONS * parameters.replica.electionMaxMs;
}

function serves({ context }: Step): boolean {
  return context.leadership?.ready !== undefined;
}
