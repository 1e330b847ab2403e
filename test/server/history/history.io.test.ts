import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ADVANCE_VERSION } from '../../../src/base/cluster-version.js';
import { cursorOf, type GetHistoryCall, type HistoryGap, type TenureView } from '../../../src/base/history.js';
import type { NodeId } from '../../../src/base/ids.js';
import type { Command } from '../../../src/core/lease/commands.js';
import type { Lease } from '../../../src/core/lease/types.js';
import { decodeBlock, decodeSummary } from '../../../src/server/history/block.js';
import { HistoryFetcher } from '../../../src/server/history/fetcher.js';
import { LocalHistory } from '../../../src/server/history/local.js';
import { readPage, type Source } from '../../../src/server/history/page.js';
import type { Context } from '../../../src/core/replica/state.js';
import {
  acquire,
  type AcquireCommand,
  BASE,
  emptyState,
  expire,
  forceRelease,
  next,
  release,
} from '../../core/lease/kit.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { until } from '../../support/until.js';

const START = 1_700_000_000_000;
const MINUTE = 60_000;
/** A skew with which an Advance moves the revision. */
const AFTER_BASE = BASE / 1_000 - START + MINUTE;
const ALL: GetHistoryCall = {
  type: 'getHistory',
  domain: '',
  prefix: '',
  sinceUnixMs: 0,
  untilUnixMs: 0,
  token: 0,
  pageSize: 1_000,
  pageToken: '',
};

/** A state machine with its history. Entry n has the time START + n, unless the leader's clock is skewed. */
class Member {
  readonly context = {
    lease: emptyState(),
    applied: 0,
    appliedTerm: 1,
    time: { unixMs: Date.now() },
    genesis: { numbering: { base: BASE }, stateDigest: '' },
    health: { diskFree: Infinity },
    options: { diskFloorBytes: 1_000 },
  };
  readonly dataDir: string;
  readonly folder: string;
  readonly #historyBytes: number;
  local: LocalHistory;
  /** While this is false, entries arrive as if in a snapshot. */
  records = true;
  skewMs = 0;

  constructor(historyBytes = 2 ** 26, dataDir = temporaryFolder()) {
    this.dataDir = dataDir;
    this.folder = join(dataDir, 'history');
    this.#historyBytes = historyBytes;
    writeFileSync(join(dataDir, 'IDENTITY'), '');
    this.local = this.#open();
    onTestFinished(() => this.local.close());
  }

  get files(): string[] {
    return readdirSync(this.folder).map((name) => join(this.folder, name));
  }

  async restart(): Promise<void> {
    await this.local.close();
    this.local = this.#open();
  }

  apply(command: Command): readonly Lease[] {
    const atUnixMs = START + this.skewMs + ++this.context.applied;
    const timed = 'atUnixMs' in command ? { ...command, atUnixMs } : command;
    const applied = next(this.context.lease, timed);
    if (this.records) this.local.applied(this.context.applied, applied, timed);
    return applied.granted;
  }

  grant(name: string, more: Partial<AcquireCommand> = {}): Lease {
    return this.apply(acquire(this.context.lease, name, this.context.applied + 1, more))[0] ?? expect.unreachable();
  }

  /** Applies the Advance of a new leader. */
  elect(): this {
    this.context.appliedTerm++;
    const to = ((START + this.skewMs + ++this.context.applied) * 1_000) as typeof BASE;
    const command = { type: 'advance', to } as const;
    this.local.applied(this.context.applied, next(this.context.lease, command), command);
    return this;
  }

  cycle(...names: string[]): this {
    for (const name of names) this.apply(release(this.grant(name)));
    return this;
  }

  miss(...names: string[]): this {
    this.records = false;
    this.cycle(...names).records = true;
    return this;
  }

  async ask(filter: Partial<GetHistoryCall> = {}, peers: Source[] = []) {
    const tenures: TenureView[] = [];
    const gaps: HistoryGap[] = [];
    let [pageToken, pages] = ['', 0];
    do {
      const from = cursorOf(pageToken) ?? expect.unreachable();
      const page = await readPage(
        this.context as unknown as Context,
        this.local.read,
        peers,
        { ...ALL, ...filter },
        from,
      );
      tenures.push(...page.tenures);
      gaps.push(...page.gaps);
      pageToken = page.nextPageToken;
      pages++;
    } while (pageToken !== '');
    return { tenures, names: tenures.map(({ domain }) => domain).join(' '), gaps, pages };
  }

  /** Stores its own blocks, and copies what it lacks. Returns the number of its requests. */
  async fetchFrom(...peers: Member[]): Promise<number> {
    await this.restart();
    const addresses = peers.map((_, at) => ({ node: String(at) as NodeId, peerAddress: '' }));
    let requests = 0;
    const fetcher = new HistoryFetcher(this.local, () => addresses, {
      historyBlock: ({ node }, revision) => {
        requests++;
        return (peers[Number(node)] ?? expect.unreachable()).local.blockBefore(revision);
      },
    });
    await fetcher.fetch();
    await fetcher.fetch();
    await this.restart();
    return requests;
  }

  #open(): LocalHistory {
    const settings = { dataDir: this.dataDir, historyBytes: this.#historyBytes };
    return new LocalHistory(this.context as unknown as Context, settings, { warn: () => undefined });
  }
}

function everyKind(member: Member): Member {
  member.apply(forceRelease(member.grant('jobs/a', { holder: 'zoë', principal: 'token:billing' })));
  member.apply(expire([member.grant('gpu', { slots: 2 }), member.grant('gpu', { slots: 2 }), member.grant('gpus')]));
  member.apply({ type: 'raiseVersion', version: 5 });
  member.grant('doc', { shared: true });
  member.apply(release(member.grant('doc', { shared: true })));
  member.grant('jobs/a');
  return member;
}

it.each<[Partial<GetHistoryCall>, string]>([
  [{}, 'doc#0 jobs/a doc#1 gpu#0 gpu#1 gpus jobs/a'],
  [{ domain: 'gpu' }, 'gpu#0 gpu#1'],
  [{ domain: 'gpu#1' }, 'gpu#1'],
  [{ prefix: 'jobs/' }, 'jobs/a jobs/a'],
  [{ domain: 'doc', token: BASE + 8 }, 'doc#0 doc#1'],
  [{ token: BASE + 1 }, 'jobs/a'],
  [{ sinceUnixMs: START + 4, untilUnixMs: START + 4 }, 'gpu#0 gpu#1'],
  [{ sinceUnixMs: START + 10 }, 'doc#0 jobs/a doc#1'],
])('finds %j in memory and on disk, with any page size', async (filter, names) => {
  const member = everyKind(new Member());
  const { tenures } = await member.ask(filter);
  await member.restart();
  expect(await member.ask({ ...filter, pageSize: 1 })).toMatchObject({ names, tenures, gaps: [] });
});

it('bounds the live leases that one page examines', async () => {
  const member = new Member();
  for (let at = 0; at < 6_000; at++) member.grant(`d${at}`, { principal: `p${at}` });
  expect(await member.ask({ token: BASE + 1_000 })).toMatchObject({ names: 'd999', pages: 2 });
});

it('records replayed entries once, with their own times', async () => {
  const first = new Member().cycle('a', 'b');
  await first.local.close();
  const second = new Member(undefined, first.dataDir).cycle('a', 'b', 'c');
  const { tenures } = await second.ask();
  expect(tenures.map((each) => each.endedAtUnixMs - START)).toEqual([6, 4, 2]);
  await second.restart();
  expect(await second.ask()).toMatchObject({ tenures, gaps: [] });
});

it('fills a gap from several peers, and reports what all of them lack', async () => {
  const member = new Member().cycle('a').miss('b', 'c', 'd').cycle('e');
  const early = new Member().cycle('a', 'b').local.read;
  const late = new Member().miss('a', 'b', 'c').cycle('d', 'e').local.read;
  expect(await member.ask({ pageSize: 1 }, [early, late])).toMatchObject({
    names: 'e d b a',
    gaps: [{ fromUnixMs: START + 4, toUnixMs: START + 7, reason: 'not_recorded' }],
  });
  expect((await member.ask({}, [() => Promise.reject(new Error())])).gaps).toMatchObject([{ reason: 'unreachable' }]);
  expect(await member.ask({ sinceUnixMs: START + 10 })).toMatchObject({ names: 'e', gaps: [] });
});

it('stores what its peers know about its gaps, and asks each of them only once', async () => {
  const member = new Member().miss('a', 'b').cycle('c').miss('d', 'e', 'f').cycle('g');
  const early = new Member().cycle('a', 'b', 'c', 'd').miss('e', 'f', 'g');
  const late = new Member().miss('a', 'b', 'c', 'd', 'e').cycle('f', 'g');
  await early.restart();
  expect(await member.fetchFrom(early, late)).toBe(3);
  expect(await member.ask()).toMatchObject({
    names: 'g f d c b a',
    gaps: [{ fromUnixMs: START + 8, toUnixMs: START + 11, reason: 'not_recorded' }],
  });
});

it("sees no step of the clock where a peer's block overlaps its own", async () => {
  const [member, peer] = [new Member().miss('a').cycle('b'), new Member().cycle('a', 'b')];
  peer.skewMs = MINUTE;
  await member.fetchFrom(peer.cycle('c'));
  expect(await member.ask({ sinceUnixMs: START })).toMatchObject({ names: 'b a', gaps: [] });
});

it('drops a suspected outage that a peer has witnessed, and keeps one that nobody has', async () => {
  const afterElection = (isWitness: boolean): Member => {
    const member = new Member();
    member.apply({ type: 'raiseVersion', version: ADVANCE_VERSION });
    if (isWitness) member.local.heardLeader(1);
    member.cycle('a').skewMs = AFTER_BASE;
    return member.elect().cycle('b');
  };
  const member = afterElection(false);
  await member.fetchFrom(afterElection(false));
  expect((await member.ask()).gaps).toMatchObject([{ reason: 'outage' }]);
  await member.fetchFrom(afterElection(true));
  expect(await member.ask()).toMatchObject({ names: 'b a', gaps: [] });
});

it('serves from a peer when it is turned off, without waiting for a silent one', async () => {
  const member = new Member(0).cycle('a');
  await member.restart();
  const peers: Source[] = [() => new Promise(() => undefined), new Member().cycle('a').local.read];
  expect(await member.ask({}, peers)).toMatchObject({ names: 'a', gaps: [] });
  expect(readdirSync(member.dataDir)).toEqual(['IDENTITY']);
});

it.each(['start', 'query', 'write'])('turns a damaged file into a gap at the next %s', async (when) => {
  const member = new Member().cycle('a');
  await member.restart();
  await member.ask();
  for (const file of member.files) truncateSync(file, 100);
  if (when === 'start') await member.restart();
  if (when === 'query') expect((await member.ask()).gaps).toHaveLength(1);
  await member.cycle('b').restart();
  expect(await member.ask()).toMatchObject({ names: 'b', gaps: [{ reason: 'not_recorded' }] });
});

it('warns of failed writes, and catches up when they work again', async () => {
  const member = new Member();
  writeFileSync(member.folder, '');
  member.cycle('a');
  await until('the warning', () => member.local.warnings.length === 1);
  expect((await member.ask()).names).toBe('a');
  rmSync(member.folder);
  await member.restart();
  expect(await member.ask()).toMatchObject({ names: 'a', gaps: [] });
});

it('writes nothing near the disk floor, and bounds its buffer', async () => {
  const member = new Member();
  member.context.health.diskFree = 2 ** 20;
  await member.cycle('first', ...Array<string>(28_000).fill('x'.repeat(255)), 'last').local.close();
  expect(readdirSync(member.dataDir)).toEqual(['IDENTITY']);
  expect(member.local.warnings[0]?.message).toContain('free some space');
  expect(await member.ask({ domain: 'first' })).toMatchObject({ names: '', gaps: [{ reason: 'not_recorded' }] });
  expect((await member.ask({ domain: 'last' })).names).toBe('last');
});

it('prunes to a lowered bound near the disk floor', async () => {
  const first = flooded(new Member());
  await first.local.close();
  const second = new Member(4_096, first.dataDir);
  second.context.health.diskFree = 2 ** 20;
  await second.local.close();
  expect(second.files.reduce((sum, file) => sum + statSync(file).size, 0)).toBeLessThanOrEqual(4_096);
});

it('keeps a file that it cannot open', async () => {
  const member = new Member().cycle('a');
  await member.local.close();
  const loop = join(member.folder, `${BASE + 100}.block`.padStart(22, '0'));
  symlinkSync(loop, loop);
  await member.restart();
  expect((await member.ask()).names).toBe('a');
  expect(member.files).toContain(loop);
});

it('ends a gap at the time of the next entry, although its own clock is slow', async () => {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(START - 3_600_000);
  const member = new Member().cycle('a').miss('b').cycle('c');
  clock.mockRestore();
  expect((await member.ask({ sinceUnixMs: START + 3 })).gaps).toMatchObject([{ toUnixMs: START + 5 }]);
});

const moment = (ms: number) => ({ sinceUnixMs: START + ms, untilUnixMs: START + ms });

it('leaves a gap open until a logged time bounds it, although its own clock is slow', async () => {
  const clock = vi.spyOn(Date, 'now').mockReturnValue(START - 10 * MINUTE);
  const member = new Member().miss('job');
  member.context.applied++;
  member.local.applied(member.context.applied, next(member.context.lease, undefined), undefined);
  await member.restart();
  clock.mockRestore();
  expect((await member.ask(moment(1))).gaps).toMatchObject([{ toUnixMs: 0 }]);
  expect(await member.ask(moment(1), [new Member().cycle('job').local.read])).toMatchObject({ names: 'job', gaps: [] });
});

it('asks a peer for what it missed, although the next leader has a slow clock', async () => {
  const member = new Member().miss('job');
  member.skewMs = -10 * MINUTE;
  expect((await member.cycle('b').ask(moment(1), [new Member().cycle('job').local.read])).names).toBe('job');
});

it('reports a gap around a tenure that ends before it starts, and for all names where the clock repeats', async () => {
  const member = new Member();
  const lease = member.grant('job');
  await member.restart();
  member.skewMs = -MINUTE;
  member.apply(release(lease));
  await member.restart();
  const reasons = async (domain: string, ms: number) => (await member.ask({ domain, ...moment(ms) })).gaps[0]?.reason;
  expect(await reasons('job', 5 * MINUTE)).toBe('clock_step');
  expect(await reasons('other', -MINUTE / 2)).toBe('clock_step');
  expect(await reasons('other', 5 * MINUTE)).toBeUndefined();
  expect(await member.ask()).toMatchObject({ names: 'job', gaps: [] });
});

it('reports a gap for the true time of a tenure that a fast clock has dated', async () => {
  const member = new Member();
  member.skewMs = 30 * 60 * MINUTE;
  await member.cycle('job').restart();
  member.skewMs = 10 * MINUTE;
  await member.cycle('other').restart();
  expect((await member.ask({ domain: 'job', ...moment(MINUTE) })).gaps).toMatchObject([{ reason: 'clock_step' }]);
});

it('reports a gap for a live lease whose grant is in the future', async () => {
  const member = new Member();
  const nowMs = Date.now() - START;
  member.skewMs = nowMs + 60 * MINUTE;
  member.grant('job');
  expect((await member.ask({ domain: 'job', ...moment(nowMs) })).gaps).toMatchObject([{ reason: 'clock_step' }]);
  expect((await member.ask({ domain: 'other', ...moment(nowMs) })).gaps).toEqual([]);
});

function untilTheCopy(member: Member): Member {
  member.skewMs = AFTER_BASE;
  member.apply({ type: 'raiseVersion', version: 2 });
  member.elect().cycle('a').skewMs += MINUTE;
  return member;
}

it.each([
  ['is rolled back too', false, 'b a'],
  ['is kept', true, 'b forgotten a'],
])('reports what a rollback may have erased if the folder %s', async (_, isKept, names) => {
  const first = untilTheCopy(new Member());
  const { token } = first.grant('live');
  first.skewMs += MINUTE;
  await first.cycle('forgotten').local.close();
  const second = untilTheCopy(new Member(undefined, isKept ? first.dataDir : undefined));
  second.skewMs += 5 * MINUTE;
  await second.elect().cycle('b').restart();
  const gaps = [{ fromUnixMs: START + AFTER_BASE + 4, reason: 'outage' }];
  expect(await second.ask()).toMatchObject({ names, gaps });
  expect(await second.ask({ token })).toMatchObject({ gaps });
  expect(await second.ask(moment(AFTER_BASE + 1.5 * MINUTE))).toMatchObject({ gaps });
  for (const ms of [-MINUTE, 10 * MINUTE]) expect((await second.ask(moment(AFTER_BASE + ms))).gaps).toEqual([]);
});

it('reports no outage if a peer was running before the election, even one that had just restarted', async () => {
  const peer = untilTheCopy(new Member());
  await peer.restart();
  peer.local.heardLeader(peer.context.appliedTerm);
  const member = untilTheCopy(new Member()).elect();
  expect(await member.ask({}, [peer.elect().local.read])).toMatchObject({ names: 'a', gaps: [] });
});

it.each([
  ['no outage', 'ran through', true, []],
  ['an outage', 'heard no leader before', false, [{ reason: 'outage' }]],
])('reports %s if a member without history %s the election', async (_, __, wasRunning, gaps) => {
  const off = untilTheCopy(new Member(0));
  if (wasRunning) off.local.heardLeader(off.context.appliedTerm);
  off.elect().cycle('b');
  const keeper = untilTheCopy(new Member()).elect().cycle('b');
  expect(await off.ask({}, [keeper.local.read])).toMatchObject({ names: 'b a', gaps });
  expect(await keeper.ask({}, [off.local.read])).toMatchObject({ names: 'b a', gaps });
});

it('hides no tenure that a member without history skipped through a snapshot before an election', async () => {
  const off = untilTheCopy(new Member(0));
  off.local.heardLeader(off.context.appliedTerm);
  off.miss('b').elect();
  const keeper = untilTheCopy(new Member()).cycle('b').elect();
  expect(await off.ask({}, [keeper.local.read])).toMatchObject({ names: 'b a' });
});

it('leaves an emptied data directory empty', async () => {
  const member = new Member().cycle('a');
  rmSync(join(member.dataDir, 'IDENTITY'));
  await member.local.close();
  expect(readdirSync(member.dataDir)).toEqual([]);
});

const hex = (at: number): string => createHash('sha256').update(String(at)).digest('hex').slice(0, 12);
const letters = (at: number): string => hex(at).replace(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)));

it.each<[string, string, (at: number) => string]>([
  ['one domain', 'job-1', () => 'job-2'],
  ['a sibling prefix', 'app/nightly', (at) => `app/orders/${at}`],
  ['siblings', 'app/nightly', (at) => `app/order-${at}`],
  ['hex ids', 'backup', hex],
  ['random letters', 'backup', letters],
  ['unique prefixes', 'app/nightly', (at) => `${hex(at)}/lock`],
  ['random inner segments', 'app/nightly', (at) => `app/orders/${letters(at)}/lock`],
])('keeps a rare job within its bound during a flood of %s', async (_, job, nameAt) => {
  const bound = 20_000;
  const member = new Member(bound);
  for (let at = 0; at < 15_000; at++) member.cycle(at % 3_000 === 1 ? job : nameAt(at));
  await member.restart();
  expect(member.files.reduce((sum, file) => sum + statSync(file).size, 0)).toBeLessThanOrEqual(bound);
  expect(await member.ask({ domain: job })).toMatchObject({ tenures: { length: 5 }, gaps: [] });
  const oldest = { domain: nameAt(0), token: BASE + 1 };
  expect(await member.ask(oldest)).toMatchObject({ names: '', gaps: [{ reason: 'pruned' }] });
  expect((await member.ask({ prefix: nameAt(0) })).gaps[0]?.reason).toBe('pruned');
});

function flooded(member: Member): Member {
  const hung = everyKind(member).grant('orders/0');
  for (let at = 1; at <= 6_000; at++) member.cycle(`orders/${at}`);
  member.apply(release(hung));
  return member;
}

it('prunes long tenures last, and gets pruned ones from a peer with more space', async () => {
  const member = flooded(new Member(4_096));
  await member.restart();
  expect((await member.ask({ prefix: 'orders/' })).names).toBe('orders/0');
  const peers = [flooded(new Member()).local.read];
  expect(await member.ask({ prefix: 'orders/' }, peers)).toMatchObject({ tenures: { length: 6_001 }, gaps: [] });
});

it('reads the frozen files of format 1', async () => {
  const member = new Member();
  member.records = false;
  cpSync(join(import.meta.dirname, '../../suites/compat/fixtures/history-1'), member.folder, { recursive: true });
  await flooded(member).restart();
  const forced = {
    domain: 'jobs/a',
    token: BASE + 1,
    holder: 'zoë',
    principal: 'token:billing',
    grantedAtUnixMs: START + 1,
    endedAtUnixMs: START + 2,
    reason: 'force_released',
    by: 'ann',
    note: 'stuck',
  };
  expect(await member.ask({ prefix: 'jobs/' })).toMatchObject({ tenures: [{ reason: '' }, forced], gaps: [] });
  expect((await member.ask({ domain: 'doc', token: BASE + 8 })).names).toBe('doc#0 doc#1');
  expect((await member.ask({ domain: 'orders/7' })).gaps).toMatchObject([{ reason: 'pruned' }]);
});

it('reads the frozen marks of a recovery, a step of the clock and an outage', async () => {
  const frozen = (name: string) =>
    readFileSync(join(import.meta.dirname, '../../suites/compat/fixtures/history-1-marks', name));
  expect(decodeSummary(200, frozen('100.block')).span.hasReversedTenure).toBe(true);
  expect((await decodeBlock(frozen('100.block'))).tenures).toMatchObject([
    { grantedAtUnixMs: 9_000, endedAtUnixMs: 1_000 },
  ]);
  expect(decodeSummary(200, frozen('200.block')).span.outage).toEqual({ afterRevision: 200, sinceUnixMs: 500 });
});
