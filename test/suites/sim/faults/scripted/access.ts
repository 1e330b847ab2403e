import type { Call } from '../../../../../src/base/api.js';
import { AccessChecker, bearerOf, fileOf } from '../../checkers/access.js';
import type { SimMember } from '../../member.js';
import { sameMachines } from '../../profiles/alike.js';
import { between, chance, pick } from '../../random.js';
import { Restore, saveBackup } from '../restore.js';
import { complete } from './members.js';
import { DOMAIN, type Scenario, type Stage, TTL_MS } from './stage.js';

const READ: Call = { type: 'get', domain: DOMAIN, freshness: 'linearizable' };
const KILLED = { lose: 'unsynced', inFlight: 'lost' } as const;
/** The time within which the cluster must adopt the file of a majority. It includes an election. */
const ADOPTED_MS = 6_000;
/** Longer than a node that is cut off may rely on its rules. */
const LONG_MS = 6_000;
/** Long enough for the leader to send a few heartbeats. */
const HEARTBEATS_MS = 400;

const overrides = () => ({ accessFiles: true, codecs: true, durationMs: 12 * TTL_MS, faultWeights: [] });

/** The ways in which a member misses a revocation. Each returns the function that brings the member back. */
const ABSENCES: readonly ((stage: Stage, member: SimMember) => () => void)[] = [
  (_, member) => {
    member.kill(KILLED);
    return () => {
      member.start();
    };
  },
  (stage, member) => {
    stage.partition([member], stage.others(member));
    stage.partition(stage.others(member), [member]);
    return () => {
      stage.world.network.heal();
    };
  },
  (_, member) => {
    member.pause();
    return () => {
      member.resume();
    };
  },
  (stage, member) => stage.stall([member]),
  // The member is present, but keeps its old file, as it does if the new one is invalid.
  () => () => undefined,
];

/** Scenarios in which an outdated access file meets a cluster that has revoked its bearer token. */
export const ACCESS_SCENARIOS: readonly Scenario[] = [
  {
    name: 'revoked while a member is away',
    weight: 10,
    overrides,
    async run(stage, leader) {
      const { random } = stage;
      const checker = await startChecking(stage);
      const away = chance(random, 500) ? leader : stage.other(leader);
      const bringBack = pick(random, ABSENCES)(stage, away);
      await revoke(stage, checker, stage.others(away));
      await stage.wait(chance(random, 500) ? LONG_MS : between(random, 0, 500));
      // No connection outlives its process, so a new process never gets a copy of a heartbeat to the old one.
      if (!away.up) stage.world.network.forgetMessages();
      bringBack();
      await stage.wait(between(random, 0, 1_000));
      const current = await stage.leader();
      if (current !== away) stage.begin(stage.transferLeadership(current, away));
      await stage.wait(TTL_MS);
    },
  },
  {
    // The only heartbeats that the member finds after its pause are from before the revocation.
    name: 'woken by an old confirmation',
    overrides,
    async run(stage, leader) {
      const checker = await startChecking(stage);
      const away = stage.other(leader);
      away.pause();
      await stage.wait(HEARTBEATS_MS);
      stage.partition(stage.others(away), [away]);
      await revoke(stage, checker, stage.others(away));
      await stage.wait(LONG_MS);
      away.resume();
      await stage.wait(TTL_MS);
    },
  },
  {
    name: 'old access files gain a majority',
    overrides: () => ({ ...overrides(), ...sameMachines(4), nodes: 3, spares: 1, deaf: 'nobody' }),
    async run(stage, leader) {
      const checker = await startChecking(stage);
      const joiner = await stage.orWaitForever(stage.world.members.at(-1));
      const leaver = stage.other(leader, joiner);
      await revoke(stage, checker, [leader, leaver]);
      await complete(stage, leader, { type: 'add', node: joiner.node, peerAddress: `${joiner.node}:7201` });
      await complete(stage, leader, { type: 'promote', node: joiner.node });
      await complete(stage, leader, { type: 'remove', node: leaver.node });
      await stage.wait(TTL_MS);
    },
  },
  {
    name: 'restored after a revocation',
    overrides,
    async run(stage, leader) {
      const checker = await startChecking(stage);
      await stage.wait(2 * stage.world.parameters.replica.snapshotAfterMs);
      const backup = await stage.orWaitForever(saveBackup(leader));
      await revoke(stage, checker, stage.others(stage.other()));
      stage.lostDisks.loseAll(stage.random, new Restore(stage.world, backup, undefined), undefined);
      await stage.until(() => stage.world.members.every(({ listening }) => listening));
      // Without one of the current files, the other two members cannot tell which file has the majority.
      if (chance(stage.random, 600)) {
        const absent = stage.world.members.find(({ accessFile }) => accessFile?.digest === '1');
        absent?.kill(KILLED);
        await stage.wait(TTL_MS);
        absent?.start();
      } else await delayFirstRules(stage);
      await stage.leader();
      await stage.wait(TTL_MS);
    },
  },
];

/** Stalls all disks as soon as a leader is ready, so that the cluster runs without rules for a few heartbeats. */
async function delayFirstRules(stage: Stage): Promise<void> {
  const { members, stepTriggers } = stage.world;
  await new Promise<void>((resolve) => {
    stepTriggers.when(Infinity, ({ context }) => context.leadership?.ready !== undefined, resolve);
  });
  const resume = stage.stall(members);
  await stage.wait(500);
  resume();
}

/** Checks every step from now on, and keeps calling each node with the first bearer token. */
async function startChecking(stage: Stage): Promise<AccessChecker> {
  const { world } = stage;
  const checker = new AccessChecker(world.report);
  const ignore = (): void => undefined;
  const check: Parameters<typeof world.stepTriggers.when>[1] = (step) => {
    checker.stepped(step);
    return false;
  };
  world.stepTriggers.when(Infinity, check, ignore);
  const probe = async (): Promise<void> => {
    for (;;) {
      for (const member of world.members) if (member.listening) member.call(bearerOf(0), 2_000, READ, ignore, ignore);
      await stage.wait(between(stage.random, 20, 150));
    }
  };
  stage.begin(probe());
  await stage.wait(between(stage.random, 300, 1_000));
  return checker;
}

/** Gives the next file to two members, one after the other, and waits until a majority has applied it. */
async function revoke(stage: Stage, checker: AccessChecker, members: readonly SimMember[]): Promise<void> {
  for (const member of members) {
    await stage.wait(between(stage.random, 0, 500));
    member.accessFile = fileOf(1);
    member.dispatch({ type: 'accessFile', rules: member.accessFile });
  }
  checker.wanted = 1;
  const deadline = stage.world.scheduler.now + ADOPTED_MS;
  await stage.until(() => checker.revokedAt.length > 0 || stage.world.scheduler.now > deadline);
  if (checker.revokedAt.length === 0)
    stage.world.report({ code: 'ACCESS', text: 'the cluster has not adopted the file of a majority' });
}
