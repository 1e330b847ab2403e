/** The path of a watch event through the dashboard: envelopes, follower, feed and history. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { encodeEnvelope, EnvelopeReader } from '../../src/dashboard/api/envelopes.js';
import type { Lease, WatchEvent, WatchResponse } from '../../src/dashboard/api/types.js';
import { Feed, FEED_ROWS } from '../../src/dashboard/model/feed.js';
import { Follower } from '../../src/dashboard/model/follower.js';
import { History, MAX_TENURES } from '../../src/dashboard/model/history.js';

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

it('reads envelopes from chunks of any size', () => {
  const messages = [{ holder: '語'.repeat(20) }, {}];
  const bytes = Buffer.concat(messages.map(encodeEnvelope));
  bytes[bytes.length - 7] = 0x02;
  fc.assert(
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
  function following(start: 'recent' | 'history') {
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
    const follower = new Follower(api, '', start, {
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
    const { run } = following('recent');
    expect(await run(batch(4_900, granted(4_850)))).toEqual(['watch 4801', '1 events']);
    expect(await run()).toEqual(['watch 4901']);
  });

  it('replays a history from the oldest retained revision, and outruns a node that keeps dropping events', async () => {
    const { run } = following('history');
    expect(await run(compacted(700))).toEqual(['watch 101', 'gap']);
    expect(await run(compacted(710))).toEqual(['watch 700', 'gap']);
    expect(await run(compacted(4_900))).toEqual(['watch 1510', 'gap']);
    expect(await run()).toEqual(['watch 5001']);
  });

  it('closes a stream with too many events, and skips ahead', async () => {
    const { node, follower, run } = following('recent');
    const flood = Array.from({ length: 1_500 }, () => granted(4_900));
    expect(await run(batch(4_900, ...flood), batch(4_950, granted(4_950)))).toEqual(['watch 4801', '1500 events']);
    expect(follower.state).toBe('sampling');
    node.appliedRevision = '9000';
    expect(await run()).toEqual(['gap', 'watch 8801']);
  });

  it('does not repeat the delivered part of a revision', async () => {
    const { run } = following('recent');
    await run(batch(4_999, granted(5_000)));
    expect(await run()).toEqual(['gap', 'watch 5001']);
  });

  it('starts over in a new incarnation', async () => {
    const { node, run } = following('recent');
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
  const outcomes = ({ tenures }: History): string[] => tenures.map(({ token, outcome }) => `${token} ${outcome.text}`);

  it('covers a domain and its slots, but no longer name', () => {
    const covered = ['d', 'd#3', 'd2', 'd/x'].map((domain) => new History('d').covers(granted(1, domain)));
    expect(covered).toEqual([true, true, false, false]);
  });

  it('merges a Get that is ahead of the watch, and one that is behind it', () => {
    const history = new History('d');
    history.held(lease(9));
    history.add(granted(1));
    expect(outcomes(history)).toEqual(['1 unknown', '9 held']);
    history.add(ended(1, 'EXPIRED', '40'));
    history.add(ended(9));
    history.held(lease(9));
    expect(outcomes(history)).toEqual(['1 expired', '9 released']);
    expect(history.tenures.map(({ from, to }) => [from, to])).toEqual([
      [10, 40],
      [90, undefined],
    ]);
  });

  it('claims no holder after a gap until a read confirms it', () => {
    const history = new History('d');
    history.add(granted(1, 'd#0'));
    history.add(granted(2, 'd#1'));
    expect(outcomes(history)).toEqual(['1 held', '2 held']);
    history.gap();
    history.held(lease(2, 'd#1'));
    expect(outcomes(history)).toEqual(['1 unknown', '2 held']);
  });

  it('keeps only the newest tenures', () => {
    const history = new History('d');
    for (let token = 1; token <= 100; token++) history.add(granted(token));
    expect([history.tenures.length, history.tenures.at(-1)?.token]).toEqual([MAX_TENURES, '100']);
  });
});
