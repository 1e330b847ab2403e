/** Large results, and readers of the output that are slow or have gone. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { startTestServer, type TestServer } from 'fencepost/testing';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { doctor } from '../../../src/cli/fence/doctor.js';
import { show } from '../../../src/cli/fence/stored.js';
import type { Io } from '../../../src/cli/io.js';
import type { FenceStore } from '../../../src/cli/admin/store.js';
import { fencepost } from '../../support/processes/package.js';
import { endWithTest } from '../../support/cleanup.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { LEASE, NOTHING, type Replies, run, TOKEN } from '../kit.js';

const VIEW = { domain: LEASE.domain, lease: LEASE, leftMs: 1, queueLength: 0, coolDownLeftMs: 0 };

function pages(count: number): Replies {
  const domains = Array.from({ length: 1_000 }, () => VIEW);
  let page = 0;
  return () => ({ type: 'list', domains, next: ++page < count ? `d/${page}` : '' });
}

/** Standard output whose reader consumes the text only when the command waits for it to drain. */
function slowReader() {
  const seen = { lines: 0, unread: 0, mostUnread: 0 };
  const io: Pick<Io, 'out' | 'drained'> = {
    out: (text) => {
      const lines = text.split('\n').length;
      seen.lines += lines;
      seen.unread += lines;
      seen.mostUnread = Math.max(seen.mostUnread, seen.unread);
    },
    drained: async () => {
      await nextTurn();
      seen.unread = 0;
    },
  };
  return { seen, io };
}

describe('a slow reader', () => {
  it.each([
    ['list', 10_001],
    ['list --json', 10_000],
  ])('applies backpressure to %s', async (line, lines) => {
    const { seen, io } = slowReader();
    await run(line, pages(10), io);
    expect(seen).toMatchObject({ lines, mostUnread: 1_000 });
  });

  it('applies backpressure to watch', async () => {
    const { seen, io } = slowReader();
    await run('watch --json', NOTHING, io, async function* () {
      for (let revision = 1n; revision <= 100n; revision++) yield await Promise.resolve({ revision, changes: [] });
    });
    expect(seen).toMatchObject({ lines: 100, mostUnread: 1 });
  });
});

describe('more rows than a function may have arguments', () => {
  const COUNT = 130_000;
  const store = {
    name: 'large',
    async *fences() {
      await nextTurn();
      for (let n = 0; n < COUNT; n++) yield { domain: `d/${n}`, token: 2n ** 62n };
    },
    observed: () => Promise.resolve([]),
    diagnose: () => Promise.resolve({ findings: [], readable: true }),
  } as unknown as FenceStore;

  it('are printed by fence show, with backpressure', async () => {
    const { seen, io } = slowReader();
    expect(await show(store, undefined, io as Io, false)).toBe(0);
    expect(seen).toMatchObject({ lines: COUNT + 1, mostUnread: 1_000 });
  });

  it('are printed by fence doctor', async () => {
    let printed = 0;
    const io = { out: () => printed++ } as unknown as Io;
    expect(await doctor(store, { where: undefined, acceptances: [] }, io, false)).toBe(1);
    expect(printed).toBe(COUNT + 1);
  });
});

describe('the real program', () => {
  let server: TestServer;
  beforeAll(async () => {
    server = await startTestServer();
  });
  afterAll(() => server.stop());

  function start(line: string, endpoints = server.endpoints.join(',')) {
    return endWithTest(fencepost(line.split(' '), { env: { FENCEPOST_ENDPOINTS: endpoints } }));
  }

  it.each([
    [`verify free ${TOKEN}`, 1],
    ['verify', 2],
    ['watch --json', 0],
  ])('ends %s with exit code %i when its pipes are closed', async (line, expected) => {
    const child = start(line);
    child.process.stdout?.destroy();
    child.process.stderr?.destroy();
    expect(await child.exited).toBe(expected);
  });

  it.each([
    'acquire late/acquire --wait-ms 100000 --timeout-ms 4000',
    `run late/run --wait-ms 100000 --timeout-ms 4000 -- ${process.execPath} --version`,
  ])('waits for a cluster that is not up yet: %s', async (line) => {
    const door = await TcpProxy.start(Number(server.endpoints[0]?.split(':')[1]));
    onTestFinished(() => door.close());
    door.silence();
    const child = start(line, door.address);
    // A second connection shows that the first call has used up its timeout.
    await Promise.race([child.exited, vi.waitUntil(() => door.accepted > 1, { timeout: 100_000 })]);
    door.heal();
    expect(await child.exited).toBe(0);
  });
});
