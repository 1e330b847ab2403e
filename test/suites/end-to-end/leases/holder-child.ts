/** A process that acquires one lease with the client library, polls its state, and writes to a resource under it. */
import { existsSync } from 'node:fs';
import type * as library from '../../../../src/client/index.js';
import { readChildConfig } from '../../chaos/child-config.js';
import { now } from '../../chaos/clock.js';
import type { HolderReport, HolderConfig, HolderTask, Written } from './holder-process.js';

/** The interval between two checks of the lease. */
const POLL_MS = 5;

const config = readChildConfig() as HolderConfig;
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

const { connect } = (await import(`${config.package}/dist/client/index.js`)) as typeof library;
const client = connect({ endpoints: config.endpoints, holder: `process ${process.pid}` });
say({ type: 'asking' });
const { domain, ttlMs, waitMs, coolDownMs } = config;
const lease = await client.acquire(domain, { ttlMs, waitMs, coolDownMs });
const written = await write('open');
// Read the clock before reporting `held`, because the test may pause this process as soon as the report arrives.
let last = now();
say({ type: 'held', token: lease.token.toString(), written });
poll();
process.on('message', (task: HolderTask) => {
  switch (task.type) {
    case 'block': {
      const from = now();
      while (now() < from + task.ms || !existsSync(task.until)) sleep(20);
      check();
      return;
    }
    case 'look':
      say({ type: 'looked', wallMs: Date.now(), state: lease.state, aborted: lease.signal.aborted });
      return;
  }
});

function poll(): void {
  check();
  setTimeout(poll, POLL_MS);
}

/**
 * Checks the lease once. If the event loop was stalled for longer than the TTL, it reports the lease's state and
 * writes to the resource regardless of that state.
 */
function check(): void {
  // One clock reading ends this interval and begins the next. With two readings, a pause between them would be missed.
  const at = now();
  const stoodStillMs = at - last;
  last = at;
  const held = lease.isHeld();
  if (stoodStillMs <= ttlMs) return;
  const seen = { held, state: lease.state, aborted: lease.signal.aborted };
  write('write').then(
    (written) => {
      say({ type: 'woken', stoodStillMs, ...seen, written });
    },
    (error: unknown) => {
      throw error;
    },
  );
}

async function write(path: 'open' | 'write'): Promise<Written> {
  if (config.resource === '') return 'none';
  const { token, cluster, incarnation } = lease;
  const body = JSON.stringify({ domain, token: token.toString(), cluster, incarnation });
  // Each write uses a new connection, because the server would close a kept-alive one during a long pause.
  const headers = { connection: 'close' };
  const response = await fetch(`${config.resource}/${path}`, { method: 'POST', headers, body });
  if (!response.ok) throw new Error(await response.text());
  return ((await response.json()) as { status: Written }).status;
}

/** Blocks the event loop. */
function sleep(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

function say(report: HolderReport): void {
  process.send?.(report);
}
