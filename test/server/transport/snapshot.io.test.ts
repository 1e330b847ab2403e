import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { SNAPSHOT_CHUNK_BYTES, STATE_LIMITS } from '../../../src/base/limits.js';
import type { Revision } from '../../../src/base/revision.js';
import { issue } from '../../../src/cli/cert/authority.js';
import type { SnapshotMeta } from '../../../src/core/raft/types.js';
import type { SnapshotReader, StoredChunk } from '../../../src/core/replica/ports.js';
import type { SnapshotChunk } from '../../../src/core/replica/types.js';
import { THROTTLED_CHUNK_BYTES, QUIET_MS } from '../../../src/server/transport/snapshot-throttle.js';
import { encodeStateRecord } from '../../../src/wire/record/state.js';
import { asMember, TEST_CA, tlsOf, writeCertificateFiles } from '../../support/certificates.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import {
  addresses,
  addressOf,
  closeAll,
  closeLater,
  cluster,
  member,
  pause,
  redirect,
  TestNode,
  track,
} from './harness.js';

afterEach(closeAll);

const meta: SnapshotMeta = {
  index: 4_711,
  term: 3,
  configuration: { voters: [member('n1'), member('n2')], outgoing: [], learners: [], addresses: [] },
  configurationIndex: 0,
};

/** A snapshot of `count` chunks of about 256 KiB, each with a record that names it. */
class Snapshot implements SnapshotReader {
  readonly #count: number;
  readonly #ragged: boolean;
  read = 0;
  closed = 0;
  /** The size limit that was requested for each chunk. */
  readonly asked: number[] = [];

  /** With `ragged`, the snapshot ends without its last chunk, which only a bug can cause. */
  constructor(count: number, ragged = false) {
    this.#count = count;
    this.#ragged = ragged;
  }

  next(maxBytes: number): Promise<StoredChunk | undefined> {
    this.asked.push(maxBytes);
    if (this.read === this.#count) return Promise.resolve(undefined);
    this.read += 1;
    const records = Array.from({ length: 64 }, (_, at) => ({
      type: 'domain' as const,
      domain: `chunk-${this.read}-${at}` as Domain,
      lease: {
        domain: `chunk-${this.read}-${at}` as Domain,
        token: (1_000 + this.read) as Revision,
        requestId: '00000000-0000-4000-8000-000000000000' as RequestId,
        holder: 'h',
        metadata: [['k', 'x'.repeat(4_000)]] as const,
        ttlMs: 15_000,
        coolDownMs: 0,
        grantedAtUnixMs: 1,
        owner: '',
        principal: 'p',
        version: 0,
        checkpointLeftMs: undefined,
      },
    }));
    return Promise.resolve({
      meta,
      summary: { forgotten: 0 as Revision, grantsFrozen: false, limits: STATE_LIMITS },
      records: records.map(encodeStateRecord),
      total:
        this.read === this.#count && !this.#ragged ? { count: 64 * this.#count, digest: 'd'.repeat(16) } : undefined,
    });
  }

  close(): Promise<void> {
    this.closed += 1;
    return Promise.resolve();
  }
}

/** n1 sends, n2 receives; `staging` decides when a chunk is durable at n2. */
async function transfer(
  snapshot: SnapshotReader | (() => SnapshotReader),
  staging: (node: TestNode, chunk: SnapshotChunk) => void,
  secure = false,
  lastCallAt = () => -Infinity,
): Promise<{ readonly n1: TestNode; readonly n2: TestNode; readonly chunks: () => SnapshotChunk[] }> {
  const nodes: TestNode[] = [];
  const tls = async (node: string) =>
    secure ? tlsOf('peer', writeCertificateFiles(await issue(TEST_CA, asMember(node))), node).peer : undefined;
  const [n1, n2] = (await cluster(['n1', 'n2'], {
    n1: {
      tls: await tls('n1'),
      lastCallAt,
      openSnapshot: () => (typeof snapshot === 'function' ? snapshot() : snapshot),
    },
    n2: {
      tls: await tls('n2'),
      onEvent: (event) => {
        const n2 = nodes[1];
        if (event.type === 'chunk' && n2 !== undefined) staging(n2, event.chunk);
      },
    },
  })) as [TestNode, TestNode];
  nodes.push(n1, n2);
  return { n1, n2, chunks: () => n2.all('chunk').map(({ chunk }) => chunk) };
}

const staged = (node: TestNode, { request, sequence }: SnapshotChunk): void => {
  setImmediate(() => {
    node.transport.chunkStaged(request, sequence);
  });
};
const send = (n1: TestNode, request: number, to = member('n2'), throttled = false): void => {
  n1.transport.perform({ type: 'sendSnapshot', to, term: 3, request, throttled });
};
const sent = (n1: TestNode) => until('the end is told', () => n1.all('snapshotSent')[0]);

test.each(['TCP', 'TLS'])(
  'several megabytes arrive over %s intact and in order, and the receiver confirms the end',
  async (by) => {
    const snapshot = new Snapshot(20);
    const { n1, n2, chunks } = await transfer(snapshot, staged, by === 'TLS');
    send(n1, 1);
    await until('the last chunk has come', () => chunks().at(-1)?.total !== undefined);
    expect(chunks().map(({ sequence, term, request }) => [sequence, term, request])).toEqual(
      Array.from({ length: 20 }, (_, at) => [at, 3, 1]),
    );
    for (const [at, { records, meta: each }] of chunks().entries()) {
      expect(each).toEqual(meta);
      expect(records).toHaveLength(64);
      expect(records[0]?.type === 'domain' ? records[0].domain : '').toBe(`chunk-${at + 1}-0`);
    }
    expect(n2.all('chunk').every(({ from }) => from.node === 'n1' && from.directory === n1.self.directory)).toBe(true);
    expect(n1.all('snapshotSent')).toEqual([]);
    n2.transport.perform({ type: 'chunksDone', from: n1.self, request: 1 });
    expect(await sent(n1)).toEqual({ type: 'snapshotSent', to: member('n2'), index: 4_711, ok: true });
    await until('the reader is closed', () => snapshot.closed === 1);
    expect(n2.all('chunksEnded')).toEqual([]);
  },
);

test.each([
  ['with small chunks if it is throttled', true, THROTTLED_CHUNK_BYTES],
  ['with full ones if not', false, SNAPSHOT_CHUNK_BYTES],
])('a transfer begins %s, and arrives intact', async (_, throttled, bytes) => {
  const snapshot = new Snapshot(10);
  const { n1, n2, chunks } = await transfer(snapshot, staged);
  send(n1, 1, member('n2'), throttled);
  await until('the last chunk has come', () => chunks().at(-1)?.total !== undefined);
  n2.transport.perform({ type: 'chunksDone', from: n1.self, request: 1 });
  expect(await sent(n1)).toMatchObject({ ok: true });
  expect(chunks()).toHaveLength(10);
  expect(snapshot.asked[0]).toBe(bytes);
});

test.each([
  ['keeps small chunks while clients call', QUIET_MS - 1, THROTTLED_CHUNK_BYTES],
  ['grows to full chunks without client calls', QUIET_MS + 1, SNAPSHOT_CHUNK_BYTES],
])('a throttled transfer %s', async (_, quietMs, bytes) => {
  const snapshot = new Snapshot(4);
  // A stopped clock keeps the transfer ahead of its rate on any machine.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  onTestFinished(() => {
    clock.mockRestore();
  });
  const { n1, chunks } = await transfer(snapshot, staged, false, () => performance.now() - quietMs);
  send(n1, 1, member('n2'), true);
  await until('the last chunk has come', () => chunks().at(-1)?.total !== undefined);
  expect(snapshot.asked[3]).toBe(bytes);
});

test('the sender does not run ahead of a receiver that stages slowly', async () => {
  const snapshot = new Snapshot(200);
  const waiting: SnapshotChunk[] = [];
  const { n1, n2, chunks } = await transfer(snapshot, (_node, chunk) => waiting.push(chunk));
  send(n1, 1);
  await until('a chunk has come', () => chunks().length === 1);
  // The loop waits until the buffers of gRPC and the sockets are full and the sender stops reading.
  let before = -1;
  while (before !== snapshot.read) {
    before = snapshot.read;
    await pause(300);
  }
  expect(chunks()).toHaveLength(1);
  expect(snapshot.read).toBeLessThan(100);
  const [chunk] = waiting;
  if (chunk === undefined) throw new Error('no chunk waits');
  n2.transport.chunkStaged(chunk.request, chunk.sequence + 1);
  n2.transport.chunkStaged(chunk.request + 1, chunk.sequence);
  await pause(50);
  expect(chunks()).toHaveLength(1);
  n2.transport.chunkStaged(chunk.request, chunk.sequence);
  await until('the next chunk has come', () => chunks().length === 2);
});

test('an abort ends the transfer without a snapshotSent event, and notifies the receiver', async () => {
  const snapshot = new Snapshot(200);
  const { n1, n2, chunks } = await transfer(snapshot, (node, chunk) => {
    if (chunk.sequence < 3) staged(node, chunk);
  });
  send(n1, 1);
  await until('some chunks have come', () => chunks().length === 4);
  n1.transport.perform({ type: 'abortSnapshot', to: member('n2') });
  await until('the receiver knows', () => n2.all('chunksEnded').length === 1);
  await until('the reader is closed', () => snapshot.closed === 1);
  expect(n2.all('chunksEnded')[0]?.from).toEqual(n1.self);
  expect(n1.all('snapshotSent')).toEqual([]);
});

test('a new transfer to a follower starts after the aborted one has ended', async () => {
  const { n1, n2, chunks } = await transfer(
    () => new Snapshot(5),
    (node, chunk) => {
      if (chunk.request === 2) staged(node, chunk);
    },
  );
  send(n1, 1);
  await until('a chunk of the first has come', () => chunks().length === 1);
  n1.transport.perform({ type: 'abortSnapshot', to: member('n2') });
  send(n1, 2);
  await until('the second goes on', () => chunks().some(({ request }) => request === 2));
  const order = n2.events.flatMap((event) =>
    event.type === 'chunk' ? [`chunk of ${event.chunk.request}`] : event.type === 'chunksEnded' ? ['ended'] : [],
  );
  expect(order.slice(0, 3)).toEqual(['chunk of 1', 'ended', 'chunk of 2']);
});

test('a rejection reaches the sender with its reason', async () => {
  const snapshot = new Snapshot(50);
  const { n1, n2 } = await transfer(snapshot, (node, chunk) => {
    if (chunk.sequence < 2) staged(node, chunk);
    else node.transport.perform({ type: 'rejectChunks', from: member('n1'), reason: 'an old term' });
  });
  send(n1, 1);
  expect(await sent(n1)).toEqual({ type: 'snapshotSent', to: member('n2'), index: 4_711, ok: false });
  expect(
    String(
      n1.lines.find(({ message }) => message.startsWith('a snapshot transfer to a peer failed'))?.fields['reason'],
    ),
  ).toContain('an old term');
  await until('the reader is closed', () => snapshot.closed === 1);
  expect(n2.all('chunksEnded')).toEqual([]);
});

describe('a transfer fails', () => {
  test('when the receiver stops', async () => {
    const snapshot = new Snapshot(200);
    const { n1, n2, chunks } = await transfer(snapshot, (node, chunk) => {
      if (chunk.sequence < 3) staged(node, chunk);
    });
    send(n1, 1);
    await until('some chunks have come', () => chunks().length === 4);
    await n2.transport.close();
    expect((await sent(n1)).ok).toBe(false);
    await until('the reader is closed', () => snapshot.closed === 1);
  });

  test('when the connection is reset', async () => {
    const list = await addresses('n1', 'n2');
    const proxy = closeLater(await TcpProxy.start(Number(addressOf(list, 'n2').split(':')[1])));
    const snapshot = new Snapshot(200);
    const n2 = track(await new TestNode('n2', addressOf(list, 'n2'), list).start());
    const n1 = track(
      new TestNode('n1', addressOf(list, 'n1'), redirect(list, 'n2', proxy.address), { openSnapshot: () => snapshot }),
    );
    await n1.start();
    send(n1, 1);
    await until('a chunk has come', () => n2.all('chunk').length === 1);
    proxy.reset();
    expect((await sent(n1)).ok).toBe(false);
    await until('the receiver knows', () => n2.all('chunksEnded').length === 1);
    await until('the reader is closed', () => snapshot.closed === 1);
  });

  test('without a listener, with the wrong follower directory, or without a last chunk', async () => {
    const list = await addresses('n1', 'n2');
    let reader = new Snapshot(3);
    const n1 = track(new TestNode('n1', addressOf(list, 'n1'), list, { openSnapshot: () => reader }));
    await n1.start();
    send(n1, 1);
    expect(await sent(n1)).toMatchObject({ index: 0, ok: false });
    expect(reader.read).toBe(0);

    const n2 = track(
      await new TestNode('n2', addressOf(list, 'n2'), list, {
        onEvent: (event) => {
          if (event.type === 'chunk') staged(n2, event.chunk);
        },
      }).start(),
    );
    const reasons = async (count: number): Promise<string> => {
      await until('the end is told', () => n1.all('snapshotSent').length === count);
      return String(
        n1.lines.findLast(({ message }) => message.startsWith('a snapshot transfer to a peer failed'))?.fields[
          'reason'
        ],
      );
    };
    send(n1, 2, member('n2', 9));
    expect(await reasons(2)).toContain(`node n2 runs with directory ${n2.self.directory}`);
    await until('the receiver knows', () => n2.all('chunksEnded').length === 1);
    reader = new Snapshot(3, true);
    send(n1, 3);
    expect(await reasons(3)).toContain('without its last chunk');
    await until('the receiver knows again', () => n2.all('chunksEnded').length === 2);
    expect(reader.closed).toBe(1);
  });

  test('when the follower has no address', async () => {
    const [n1] = (await cluster(['n1'])) as [TestNode];
    send(n1, 1);
    expect(await sent(n1)).toEqual({ type: 'snapshotSent', to: member('n2'), index: 0, ok: false });
  });
});
