/** The SaveSnapshot handler and its client, over a real connection and a scripted source. */
import { afterEach, expect, it } from 'vitest';
import { failure } from '../../../../src/base/errors.js';
import { type Download, downloadBackup } from '../../../../src/client/backup.js';
import { PLAIN } from '../../../../src/client/rpc/tls.js';
import type { BackupOrder } from '../../../../src/server/api/admission/backup.js';
import { SAVE_SNAPSHOT_METHOD } from '../../../../src/wire/public/methods.js';
import { until } from '../../../support/until.js';
import { ANSWERING, clientOf, endAll, HEADER, type Script, serve, SILENT } from '../kit.js';

afterEach(endAll);

const PIECE = { data: Buffer.alloc(256 * 1024, 7), records: 1, estimatedRecords: 2 };

/** Serves backups of `count` pieces, after which the source throws `error` if there is one. */
async function node(script: Script | undefined, count: number, error?: Error) {
  const served = await serve(script);
  const source = { orders: [] as BackupOrder[], read: 0, open: 0 };
  served.server.serveBackups(async function* (order) {
    source.orders.push(order);
    source.open++;
    try {
      for (let left = count; left > 0; left--) {
        source.read++;
        yield await Promise.resolve(PIECE);
      }
      if (error !== undefined) throw error;
    } finally {
      source.open--;
    }
  });
  return { ...served, source };
}

function download(address: string, more: Partial<Download> = {}): ReturnType<typeof downloadBackup> {
  const { signal } = new AbortController();
  return downloadBackup(address, { security: PLAIN, timeoutMs: 60_000, local: false, signal, ...more });
}

async function count(pieces: AsyncIterable<unknown>): Promise<number> {
  const all: unknown[] = [];
  for await (const piece of pieces) all.push(piece);
  return all.length;
}

it('orders a backup at the revision of a linearizable read, unless the request is local', async () => {
  const { address, events, source } = await node(ANSWERING, 3);
  expect([await count(download(address)), await count(download(address, { local: true }))]).toEqual([3, 3]);
  expect(events).toMatchObject([{ type: 'call', call: { type: 'get', freshness: 'linearizable' } }]);
  expect(source.orders).toMatchObject([
    { atLeast: HEADER.revision, by: { name: 'addr:127.0.0.1' } },
    { atLeast: undefined },
  ]);
});

it('reads no further than its clients do, serves two at a time, and frees what a cancelled call held', async () => {
  const { address, source, reported } = await node(ANSWERING, 10_000);
  const [first, second] = [download(address), download(address)];
  expect((await first.next()).value).toEqual({ ...PIECE, data: new Uint8Array(PIECE.data) });
  await second.next();
  await expect(download(address).next()).rejects.toMatchObject({ code: 'OVERLOADED' });
  for (let taken = 0; taken < 100; taken++) await first.next();
  // Each client buffers a few dozen messages.
  expect(source.read).toBeLessThan(250);
  await Promise.all([first.return(undefined), second.return(undefined)]);
  await until('both sources are closed', () => source.open === 0);
  const third = download(address);
  expect((await third.next()).done).toBe(false);
  await third.return(undefined);
  expect(reported).toEqual([]);
});

it('fails without a leader, before bootstrap, and when the source fails halfway', async () => {
  const leaderless = await node(({ id }, calls) => {
    calls.answer(id, HEADER, { type: 'failure', failure: failure('NO_LEADER', 'no leader') });
  }, 1);
  await expect(count(download(leaderless.address))).rejects.toMatchObject({ code: 'NO_LEADER' });
  await expect(count(download((await node(undefined, 1)).address))).rejects.toMatchObject({ code: 'NOT_FORMED' });
  const error = new Error('the table is damaged');
  const broken = await node(ANSWERING, 2, error);
  await expect(count(download(broken.address))).rejects.toMatchObject({ code: 'INTERNAL', outcome: 'not-done' });
  expect(broken.reported).toEqual([error]);
});

it('ends when the node is silent or the command is interrupted, and cancels the read', async () => {
  const { address, calls } = await node(SILENT, 1);
  await expect(count(download(address, { timeoutMs: 50 }))).rejects.toMatchObject({ code: 'UNREACHABLE' });
  await until('the read is cancelled', () => calls.size === 0);
  const interrupted = new AbortController();
  const waiting = count(download(address, { signal: interrupted.signal }));
  await until('the read is open', () => calls.size > 0);
  interrupted.abort();
  await expect(waiting).rejects.toMatchObject({ code: 'ABORTED' });
  await until('the read is cancelled', () => calls.size === 0);
});

it('names a node that does not serve backups, and rejects a malformed request', async () => {
  await expect(count(download((await serve(ANSWERING)).address))).rejects.toThrow('does not serve backups');
  const asIs = (bytes: Buffer): Buffer => bytes;
  const client = clientOf((await node(ANSWERING, 1)).address);
  const stream = client.makeServerStreamRequest(SAVE_SNAPSHOT_METHOD.path, asIs, asIs, Buffer.of(0x08));
  await expect(count(stream)).rejects.toThrow('the request is not a SaveSnapshotRequest');
});
