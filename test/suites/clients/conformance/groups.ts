/** The rules of docs/internals/group-protocol.md against bad workers. The observer plays the other members with plain leases. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { AcquireOptions, LeaseInfo } from '../../../../src/client/index.js';
import { type Polling, until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe } from '../../../support/processes/http.js';
import { fencepost } from '../../../support/processes/package.js';
import { granted, type Pending } from './adapter.js';
import { Stage, type Subject } from './stage.js';

const HOUR_MS = 3_600_000;
const SHARDS = 8;
/** A worker that misses the end of its roll call still joins after the period of 30 s, so a wait must fail before. */
const WITHIN_PERIOD = { limitMs: 25_000 };

function groupOn({ adapter, observer }: Stage) {
  const name = `conformance/${randomUUID()}`;
  let worker: Pending | undefined;
  const hold = (part: string, member: string, options: AcquireOptions = {}) =>
    observer.acquire(`${name}/${part}`, { ttlMs: HOUR_MS, metadata: { member, shards: `${SHARDS}` }, ...options });
  /** The adapter's leases, whose ids are longer than those of the played members. */
  const own = async (part: string) => {
    const found: LeaseInfo[] = [];
    for await (const { lease } of observer.list(`${name}/${part}`))
      if (lease?.metadata['member']?.length === 36) found.push(lease);
    return found;
  };
  return {
    name,
    hold,
    own,
    member: (id: string) => hold(`members/${id}`, id),
    join: (fields = {}) => (worker = adapter.send('group', { name, shards: SHARDS, ttlMs: HOUR_MS, ...fields })),
    untilOwn: (part: string, count: number, polling?: Polling) =>
      until(`${count} leases under ${part}`, async () => (await own(part)).length === count, polling),
    untilQueued: (part: string, count: number) =>
      until(`${count} waiters`, async () => (await observer.get(`${name}/${part}`)).queueLength === count),
    async [Symbol.asyncDispose]() {
      adapter.send('cancel', { target: worker?.id });
      expect((await worker?.result())?.error).toBeUndefined();
      await this.untilOwn('', 0);
    },
  };
}

/** Starts the worker beside a newcomer that does not respond, and checks that it waits. Returns that newcomer's mark. */
async function joinBesideSilence({ observer }: Stage, group: ReturnType<typeof groupOn>) {
  const mark = await group.hold('present/old', 'b');
  group.join();
  for await (const { changes } of observer.observe(`${group.name}/calling/`, { from: mark.token }))
    if (changes.some(({ type }) => type === 'ended')) break;
  await sleep(300);
  expect(await group.own('members/')).toEqual([]);
  return mark;
}

async function rollCall(stage: Stage): Promise<void> {
  await using group = groupOn(stage);
  await Promise.all(['a', 'b'].map(group.member));
  await stage.observer.acquire(`${group.name}/present/unrelated`, { ttlMs: HOUR_MS });
  const old = await joinBesideSilence(stage, group);
  const { token: from } = await group.hold('present/new', 'b');
  await old.release();
  await group.untilOwn('shards', 2, WITHIN_PERIOD);
  await group.untilOwn('present/', 1);
  // Without a call, a newcomer replaces its mark only twice.
  for (const id of ['c', 'd', 'e']) {
    const call = await group.hold(`calling/${id}`, id);
    await until('a response', async () => (await group.own('present/')).some(({ token }) => token > call.token));
  }
  const marks: string[] = [];
  for await (const { changes } of stage.observer.observe(`${group.name}/present/`, { from })) {
    marks.push(...changes.map(({ type }) => type));
    if (marks.length >= 5) break;
  }
  // The first two changes are those of the played newcomer.
  expect(marks.slice(2, 5), 'a newcomer must never be without a mark').toEqual(['granted', 'granted', 'ended']);
}

/** The scenario has a node of its own, whose metrics count the attempts of one client. */
export async function fullQuota(subject: Subject): Promise<void> {
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  await using stage = await Stage.start(cluster, subject);
  const allow = ({ name }: { name: string }, leases: number) =>
    fencepost([
      'limits',
      'set',
      '--set-quota',
      `${name}/=${leases}/100`,
      '--endpoints',
      cluster.endpoints.join(),
    ]).success();
  const rejections = async () => {
    const series = (await probe(cluster.node(), '/metrics')).matchAll(/result="QUOTA_EXCEEDED"} (\d+)/g);
    return [...series].reduce((sum, [, count]) => sum + Number(count), 0);
  };

  await using filled = groupOn(stage);
  await allow(filled, SHARDS + 2);
  filled.join();
  await filled.untilOwn('', SHARDS + 2);
  await filled.untilOwn('present/', 0, WITHIN_PERIOD);
  expect(await rejections(), 'a rejected mark must not be retried').toBe(1);

  await using full = groupOn(stage);
  await Promise.all([full.member('a'), full.member('b'), full.hold('present/old', 'b')]);
  await allow(full, 3);
  full.join();
  await until('a rejected call', async () => (await rejections()) > 1);
  await allow(full, 100);
  // A retry of the call would succeed now, and wait for the old mark.
  await full.untilOwn('members/', 1, WITHIN_PERIOD);

  const plain = groupOn(stage);
  const obstacle = await plain.member('a');
  await allow(plain, 1);
  const before = await rejections();
  const lookalike = { domain: `${plain.name}/present/${randomUUID()}`, ttlMs: HOUR_MS, waitMs: 0 };
  const acquire = stage.adapter.send('acquire', lookalike);
  await until("a retry of the program's own acquire", async () => (await rejections()) > before + 1);
  await obstacle.release();
  await granted(acquire);

  await using failing = groupOn(stage);
  await allow(failing, SHARDS + 2);
  failing.join({ ttlMs: 6_000, work: 'fails' });
  await failing.untilOwn('failing/', 1);
  await failing.untilOwn('shards', SHARDS);
  // The failure mark has taken the room of this replacement.
  await failing.hold('members/a', 'a', { waitMs: WITHIN_PERIOD.limitMs });
}

async function drainedGroup(stage: Stage): Promise<void> {
  await using group = groupOn(stage);
  const members = await Promise.all(['a', 'b', 'c', 'd'].map(group.member));
  await joinBesideSilence(stage, group);
  for (const member of members.slice(2)) await member.release();
  await group.untilOwn('members/', 1, WITHIN_PERIOD);
}

async function givingWay(stage: Stage): Promise<void> {
  await using group = groupOn(stage);
  const ttlMs = 6_000;
  const [other, mark] = await Promise.all([group.member('a'), group.hold('failing/a', 'a')]);
  group.join({ ttlMs, work: 'fails' });
  await group.untilOwn('failing/', 1);
  const before = await group.own('members/');
  await sleep(3 * ttlMs);
  expect(await group.own('members/'), 'the worker must stay while all fail').toEqual(before);
  await mark.release();
  await group.untilOwn('', 0);
  await other.release();
  await group.untilOwn('shards', SHARDS);
}

async function partialFailure(stage: Stage): Promise<void> {
  await using group = groupOn(stage);
  group.join({ ttlMs: 6_000, work: 'firstFails' });
  await group.untilOwn('failing/', 1, WITHIN_PERIOD);
  await group.untilOwn('shards', SHARDS);
}

async function surplusOwner(stage: Stage): Promise<void> {
  await using group = groupOn(stage);
  const members = await Promise.all(['a', 'b', 'c', 'd', 'e'].map(group.member));
  const claim = (id: string) => group.hold('shards', id, { slots: SHARDS, waitMs: HOUR_MS });
  const held = await Promise.all(['a', 'a', 'b', 'b', 'c', 'c', 'd', 'e'].map(claim));
  const queued = claim('d');
  await group.untilQueued('shards', 1);
  group.join({ rebalanceDelayMs: HOUR_MS });
  await group.untilQueued('shards', 2);
  await Promise.all([...members.slice(0, 2), ...held.slice(0, 4)].map((lease) => lease.release()));
  await queued;
  // With a size of 5, the target would be 1.
  await group.untilOwn('shards', 2);
}

async function replacement(stage: Stage): Promise<void> {
  await using group = groupOn(stage);
  const rebalanceDelayMs = 15_000;
  const old = await group.member('a');
  group.join({ rebalanceDelayMs });
  await group.untilOwn('shards', 4);
  await Promise.all(['b', 'c'].map(group.member));
  await sleep(3_000);
  const delayed = sleep(rebalanceDelayMs - 1_000, 'the delay');
  await old.release();
  const rebalanced = group.untilOwn('shards', 3);
  expect(await Promise.race([delayed, rebalanced])).toBe('the delay');
  await rebalanced;
}

async function lostShard(stage: Stage): Promise<void> {
  await using group = groupOn(stage);
  group.join({ shards: 1, ttlMs: 6_000 });
  const { domain, token } = await until('a shard', async () => (await group.own('shards'))[0]);
  await stage.observer.forceRelease(domain, token, 'test');
  await stage.adapter.until('a report of the loss', () => stage.adapter.stderr.includes(domain));
}

async function earlyReturn(stage: Stage): Promise<void> {
  await using group = groupOn(stage);
  group.join({ work: 'returns' });
  await stage.adapter.until('a warning', () => stage.adapter.stderr.includes('work returned before'));
  await group.untilOwn('shards', SHARDS);
}

export const GROUP_RULES = [
  { rule: 'a worker waits for a dead newcomer, and then responds itself', scenario: rollCall },
  { rule: 'a surplus owner does not count towards the size', scenario: surplusOwner },
  { rule: 'work that returns early causes a warning', scenario: earlyReturn },
  { rule: 'a lost shard is reported', scenario: lostShard, full: true },
  { rule: 'a worker stops waiting when the group drains', scenario: drainedGroup, full: true },
  { rule: 'a failing worker gives way only to a healthy one', scenario: givingWay, full: true },
  { rule: 'a worker with one failing shard does not look healthy', scenario: partialFailure, full: true },
  { rule: 'a replacement restarts the rebalance delay', scenario: replacement, full: true },
];
