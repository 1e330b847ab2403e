/** The path of a watch event through the dashboard: envelopes, follower, feed and history. */
// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { encodeEnvelope, EnvelopeReader } from '../../../src/server/dashboard/api/envelopes.js';
import type { HistoryResponse, Lease, WatchEvent, WatchResponse } from '../../../src/server/dashboard/api/types.js';
import { Feed, FEED_ROWS } from '../../../src/server/dashboard/model/feed.js';
import { Follower } from '../../../src/server/dashboard/model/follower.js';
import { History, MAX_TENURES } from '../../../src/server/dashboard/model/history.js';
import type { Source } from '../../../src/server/dashboard/model/reads.js';
import { Selection } from '../../../src/server/dashboard/model/selection.js';

function lease(token: number, domain = 'd'): Lease {
  return { domain, token: String(token), holder: `h${token}`, ttlMs: 3_000, grantedAtUnixMs: String(token * 10) };
}

function granted(token: number, domain = 'd'): WatchEvent {
  return { revision: String(token), granted: lease(token, domain) };
}

function ended(
  token: number,
  reason: 'RELEASED' | 'EXPIRED' | 'FORCE_RELEASED' = 'RELEASED',
  endedAtUnixMs = '0',
): WatchEvent {
  return { revision: String(token + 1), ended: { lease: lease(token), reason: `END_REASON_${reason}` }, endedAtUnixMs };
}

it('reads envelopes from chunks of any size', async () => {
  const messages = [{ holder: '語'.repeat(20) }, {}];
  const bytes = Buffer.concat(messages.map(encodeEnvelope));
  bytes[bytes.length - 7] = 0x02;
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: bytes.length }), (size) => {
      const reader = new EnvelopeReader();
      const read = [];
      for (let at = 0; at < bytes.length; at += size) read.push(...reader.read(bytes.subarray(at, at + size)));
      expect(read).toEqual(messages.map((json, at) => ({ json, last: at === 1 })));
    }),
  );
});

describe('the follower', () => {
  /** A follower at a node whose revisions begin after 100. Each `run` is one watch that delivers `messages`. */
  function following() {
    const node = { nodeId: 'n1', incarnation: 'a', base: '100', appliedRevision: '5000' };
    const log: string[] = [];
    let script: WatchResponse[] = [];
    const api = {
      status: () => Promise.resolve(node),
      async *watch(_: string, from: number) {
        log.push(`watch ${from}`);
        for (const message of script) yield await Promise.resolve(message);
      },
    };
    const follower = new Follower(api, '', {
      events: ({ length }) => log.push(`${length} events`),
      gap: () => log.push('gap'),
    });
    const run = async (...messages: WatchResponse[]): Promise<string[]> => {
      script = messages;
      await follower.step(new AbortController().signal).catch((error: unknown) => follower.failed(error));
      return log.splice(0);
    };
    return { node, follower, run };
  }
  const batch = (upTo: number, ...events: WatchEvent[]): WatchResponse => ({
    header: { revision: String(upTo) },
    events: { events },
  });
  const compacted = (oldest: number): WatchResponse => ({
    header: { revision: '5000' },
    compacted: { oldestRevision: String(oldest) },
  });

  it('starts shortly before the present, and resumes after the last complete revision', async () => {
    const { run } = following();
    expect(await run(batch(4_900, granted(4_850)))).toEqual(['watch 4801', '1 events']);
    expect(await run()).toEqual(['watch 4901']);
  });

  it('outruns a node that keeps dropping events', async () => {
    const { run } = following();
    expect(await run(compacted(700))).toEqual(['watch 4801', 'gap']);
    expect(await run(compacted(710))).toEqual(['watch 700', 'gap']);
    expect(await run(compacted(4_900))).toEqual(['watch 1510', 'gap']);
    expect(await run()).toEqual(['watch 5001']);
  });

  it('closes a stream with too many events, and skips ahead', async () => {
    const { node, follower, run } = following();
    const flood = Array.from({ length: 1_500 }, () => granted(4_900));
    expect(await run(batch(4_900, ...flood), batch(4_950, granted(4_950)))).toEqual(['watch 4801', '1500 events']);
    expect(follower.state).toBe('sampling');
    node.appliedRevision = '9000';
    expect(await run()).toEqual(['gap', 'watch 8801']);
  });

  it('does not repeat the delivered part of a revision', async () => {
    const { run } = following();
    await run(batch(4_999, granted(5_000)));
    expect(await run()).toEqual(['gap', 'watch 5001']);
  });

  it('starts over in a new incarnation', async () => {
    const { node, run } = following();
    await run(batch(5_000, granted(5_000)));
    Object.assign(node, { incarnation: 'b', base: '300', appliedRevision: '310' });
    expect(await run()).toEqual(['gap', 'watch 301']);
  });
});

it('the feed is bounded, names the holder of an end, and keeps losses longer', () => {
  const feed = new Feed();
  feed.add(granted(1));
  feed.add(ended(1, 'EXPIRED', '25'));
  for (let token = 10; token < 200; token++) feed.add(granted(token));
  feed.gap();
  feed.add(ended(5));
  expect(feed.all).toHaveLength(FEED_ROWS);
  expect(feed.all[0]).toMatchObject({ token: '5', holder: undefined, atUnixMs: undefined, afterGap: true });
  expect(feed.losses).toMatchObject([{ holder: 'h1', atUnixMs: 25, label: { text: 'expired' }, afterGap: false }]);
});

describe('a history', () => {
  const tenure = (token: number, reason = '') => ({ ...lease(token), grantedAtUnixMs: '1', principal: 'p', reason });

  async function read(page: (number: number) => HistoryResponse) {
    let calls = 0;
    const history = new History({ history: () => Promise.resolve(page(calls++)) }, 'd');
    const step = (): Promise<number> => history.step(new AbortController().signal).then(() => calls);
    await step();
    return { history, step };
  }

  it('is read again only after an event of its domain or slots', async () => {
    const { history, step } = await read(() => ({}));
    const selection = new Selection({} as Source, history);
    expect(['d', 'd#3', 'd2', 'd/x'].filter((domain) => selection.covers(granted(1, domain)))).toEqual(['d', 'd#3']);
    expect(await step()).toBe(1);
    history.invalidate();
    expect(await step()).toBe(2);
  });

  it('passes empty pages, keeps their gaps, and shows a lease that ended meanwhile once', async () => {
    const gaps = [{ toUnixMs: '5', reason: 'pruned' }];
    const pages = [
      { tenures: [tenure(9)], nextPageToken: 'a' },
      { gaps, nextPageToken: 'b' },
      { tenures: [tenure(9, 'expired')] },
    ];
    const { history } = await read((number) => pages[number] ?? {});
    expect(history).toMatchObject({ tenures: [{ reason: 'expired' }], gaps, hasMore: false });
  });

  it('bounds its tenures and its pages', async () => {
    const full = await read((number) => ({ tenures: [tenure(number, 'released')], nextPageToken: 'a' }));
    expect(full.history.tenures).toHaveLength(MAX_TENURES);
    expect((await read(() => ({ nextPageToken: 'a' }))).history.hasMore).toBe(true);
  });
});
