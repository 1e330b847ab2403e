/** The features of a complete client. `test/suites/clients/conformance/README.md` describes their commands. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { until } from '../../../support/until.js';
import { granted } from './adapter.js';
import type { Stage } from './stage.js';

const HOUR = { ttlMs: 3_600_000, waitMs: 0 };
const refOf = ({ domain, token }: { domain: string; token: bigint }) => ({ domain, token: String(token) });

/** A page ends at 1 MiB, so these leases need two pages of any size. */
export async function list({ adapter, observer, domain }: Stage): Promise<void> {
  const options = { ...HOUR, metadata: { fill: 'x'.repeat(4_000) } };
  const leases = await Promise.all(
    Array.from({ length: 270 }, (_, at) => observer.acquire(`${domain}/list/${100 + at}`, options)),
  );
  await observer.acquire(`${domain}/listed-not`, HOUR);
  expect(await adapter.send('list', { prefix: `${domain}/list/` }).result()).toMatchObject({
    leases: leases.map(refOf),
  });
}

/** The changes that happen while the stream is broken must arrive once and in order. */
export async function watch({ adapter, observer, domain, links }: Stage): Promise<void> {
  const watching = adapter.send('watch', { prefix: `${domain}/watch/` });
  expect(await watching.result()).toEqual({ id: watching.id });
  const first = await observer.acquire(`${domain}/watch/a`, HOUR);
  await adapter.until('the first change', () => adapter.events(watching).length > 0);
  for (const link of links) link.partition();
  await first.release();
  await observer.acquire(`${domain}/watched-not`, HOUR);
  const second = await observer.acquire(`${domain}/watch/a`, HOUR);
  for (const link of links) {
    link.reset();
    link.heal();
  }
  await adapter.until('the missed changes', () => adapter.events(watching).length >= 3);
  expect(adapter.events(watching)).toMatchObject([
    { event: 'granted', ...refOf(first) },
    { event: 'ended', ...refOf(first) },
    { event: 'granted', ...refOf(second) },
  ]);
}

export async function semaphore({ adapter, domain }: Stage): Promise<void> {
  const take = () => adapter.send('acquire', { ...HOUR, domain: `${domain}/gpu`, slots: 2 });
  const first = await granted(take());
  expect(await take().result()).toMatchObject({ domain: `${domain}/gpu#1` });
  expect(await take().result()).toMatchObject({ error: 'not_granted' });
  await adapter.release(first);
  expect(await take().result()).toMatchObject({ domain: `${domain}/gpu#0` });
}

/** Clients take the domains in byte order, so that those of different languages cannot deadlock. */
export async function severalDomains(stage: Stage): Promise<void> {
  const { adapter, observer, domain } = stage;
  const [low, middle, high] = [`${domain}/Z`, `${domain}/a`, `${domain}/b`];
  const domains = [high, middle, low];
  const rival = await observer.acquire(middle, HOUR);
  expect(await adapter.send('acquireAll', { ...HOUR, domains }).result()).toMatchObject({ error: 'not_granted' });
  await stage.untilFree(low);
  const all = adapter.send('acquireAll', { ...HOUR, domains, waitMs: HOUR.ttlMs });
  await stage.untilQueued(middle);
  expect([await stage.token(low), await stage.token(high)]).toEqual([expect.any(BigInt), undefined]);
  await rival.release();
  expect(await all.result()).toMatchObject({ leases: domains.map((each) => ({ domain: each })) });
  await adapter.release(all);
  for (const each of domains) await stage.untilFree(each);
}

/** A reader presents the domain's token, but renews and releases only its own share. */
export async function sharedLease(stage: Stage): Promise<void> {
  const { adapter, observer, domain } = stage;
  const other = await observer.acquire(domain, { ...HOUR, shared: true });
  const ttlMs = 15_000;
  const acquire = adapter.send('acquire', { domain, ttlMs, waitMs: 0, shared: true });
  expect(await acquire.result()).toMatchObject(refOf(other));
  await stage.untilRenewed(await granted(acquire), ttlMs);
  await adapter.release(acquire);
  expect([await stage.token(`${domain}#1`), await stage.token()]).toEqual([undefined, other.token]);
  const writer = observer.acquire(domain, { ...HOUR, waitMs: HOUR.ttlMs });
  await stage.untilQueued();
  const late = await adapter.send('acquire', { ...HOUR, domain, shared: true }).result();
  await other.release();
  await (await writer).release();
  expect(late).toMatchObject({ error: 'not_granted', message: expect.stringContaining('1000 readers') as string });
}

/** A leader that loses its lease must stop its work, and lead again only under a new token. */
export async function election(stage: Stage): Promise<void> {
  const { adapter, observer } = stage;
  const domain = `${stage.domain}/leader`;
  const campaign = adapter.send('elect', { domain, ttlMs: 9_000 });
  const untilEvent = (index: number) => adapter.until(`event ${index}`, () => adapter.events(campaign)[index]);
  const first = await untilEvent(0);
  const waiting = observer.acquire(domain, { ...HOUR, waitMs: HOUR.ttlMs });
  await stage.untilQueued(domain);
  await observer.forceRelease(domain, BigInt(first.token ?? 0), 'conformance');
  const rival = await waiting;
  expect(await untilEvent(1)).toEqual({ ...first, event: 'stopped' });
  await stage.untilQueued(domain);
  await rival.release();
  const second = await untilEvent(2);
  expect(second).toMatchObject({ event: 'started', token: String(await stage.token(domain)) });
  expect(BigInt(second.token ?? 0)).toBeGreaterThan(rival.token);
  adapter.send('cancel', { target: campaign.id });
  expect(await campaign.result()).toEqual({ id: campaign.id });
  expect(adapter.events(campaign).slice(3)).toEqual([{ ...second, event: 'stopped' }]);
  await stage.untilFree(domain);
}

/** The renewal is due after a third of the TTL, and the pause makes it late by more than another third. */
export async function jeopardy({ adapter, links, domain }: Stage): Promise<void> {
  const lease = await adapter.hold(`${domain}/paused`, 24_000);
  adapter.signal('SIGSTOP');
  await sleep(17_000);
  for (const link of links) link.block('toClient');
  adapter.signal('SIGCONT');
  expect(await adapter.check(lease)).toMatchObject({ valid: false, state: 'jeopardy' });
  for (const link of links) link.heal();
  await until('a renewal', async () => (await adapter.check(lease)).state !== 'jeopardy');
  expect(await adapter.check(lease)).toMatchObject({ valid: true, state: 'held' });
  await adapter.release(lease);
}

export async function shardOf({ adapter }: Stage): Promise<void> {
  const vectors = JSON.parse(readFileSync('docs/shard-of.json', 'utf8')) as {
    key: string;
    shards: number;
    shard: number;
  }[];
  for (const { shard, ...fields } of vectors)
    expect(await adapter.send('shardOf', fields).result(), fields.key).toMatchObject({ shard });
}

/** Every worker joins one group in turn, and then the oldest leaves in turn. */
export async function oneGroup(stages: readonly Stage[]): Promise<void> {
  const shards = 23;
  const fields = { name: `${stages[0]?.domain ?? ''}/group`, shards, ttlMs: HOUR.ttlMs };
  const join = ({ adapter }: Stage) => {
    const group = adapter.send('group', fields);
    const running = () => {
      const latest = new Map(adapter.events(group).map((event) => [event.shard, event]));
      return [...latest.values()].filter(({ event }) => event === 'started');
    };
    return { adapter, group, running };
  };
  const workers: ReturnType<typeof join>[] = [];
  let tokens = new Map<unknown, bigint>();
  /** Waits until each worker has the share of its rank, and returns how many shards have a higher token. */
  const settle = async (): Promise<number> => {
    const shares = workers.map((_, rank) => Math.ceil((shards - rank) / workers.length)).join();
    await until(`the shares ${shares}`, () => workers.map(({ running }) => running().length).join() === shares, {
      more: () => workers.map(({ adapter }) => adapter.output.slice(-1_000)).join('\n'),
    });
    const before = tokens;
    tokens = new Map(workers.flatMap(({ running }) => running()).map(({ shard, token = 0 }) => [shard, BigInt(token)]));
    expect(tokens.size, 'each shard must have one owner').toBe(shards);
    return [...tokens].filter(([shard, token]) => token > (before.get(shard) ?? 0n)).length;
  };
  for (const stage of stages) {
    workers.push(join(stage));
    expect(await settle(), "a join must move only the new worker's share").toBe(Math.floor(shards / workers.length));
    const disagreeing = await stage.adapter.send('group', { ...fields, shards: 7 }).result();
    expect(disagreeing).toMatchObject({ error: 'failed', message: expect.stringContaining('23') as string });
  }
  for (let oldest = workers.shift(); oldest !== undefined; oldest = workers.shift()) {
    const { adapter, group, running } = oldest;
    const had = running().length;
    adapter.send('cancel', { target: group.id });
    expect([await group.result(), running()]).toEqual([{ id: group.id }, []]);
    if (workers.length > 0) expect(await settle(), "a leave must move only that worker's shards").toBe(had);
  }
}
