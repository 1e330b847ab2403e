/**
 * The watchdog process. It stops the command of `run`, the workers of a drill or the nodes of a local cluster when their
 * owner cannot. Its standard input closes however the owner dies, and no new deadline arrives while the owner is
 * suspended. Descriptor 3 is the owner's standard error.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, write } from 'node:fs';
import { rm } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Descendants } from './descendants.js';
import { machineMs, type Orders } from './orders.js';

// A service manager signals all processes of a service at once. The watchdog must outlast the others.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'])
  process.on(signal, () => undefined);
process.stdout.on('error', () => undefined).write('ready\n');

let orders: Orders | undefined;
let descendants = new Descendants(undefined);
let deadline: NodeJS.Timeout | undefined;

function kill(): void {
  descendants.signal('SIGKILL');
}

/** Kills the command, unless a later deadline is waiting in the pipe because this process was itself delayed. */
function expire(): void {
  setImmediate(() => {
    if (orders?.deadlineMs === undefined) return;
    if (machineMs() >= orders.deadlineMs) kill();
    else arm(orders);
  });
}

function arm({ deadlineMs }: Orders): void {
  clearTimeout(deadline);
  if (deadlineMs !== undefined) deadline = setTimeout(expire, Math.max(0, deadlineMs - machineMs()));
}

/** Resolves when the owner has ended. */
async function followOrders(): Promise<void> {
  try {
    for await (const line of createInterface({ input: process.stdin })) {
      orders = JSON.parse(line) as Orders;
      descendants = new Descendants(orders.scope);
      arm(orders);
    }
  } catch {
    // The owner died in the middle of a line, or with unread input. The previous orders apply.
  }
}

async function cleanUp(): Promise<void> {
  if (orders !== undefined && !descendants.isGone()) {
    descendants.signal(orders.stopSignal);
    const grace = setTimeout(kill, orders.killAfterMs);
    const [, , name = ''] = process.argv;
    const text = `fencepost ${name}: The lease is no longer renewed, because ${name} has died. The command gets ${orders.stopSignal}.\n`;
    if (orders.deadlineMs !== undefined) write(3, text, () => undefined);
    await descendants.untilGone();
    clearTimeout(grace);
  }
  clearTimeout(deadline);
  if (orders?.folder !== undefined) await rm(orders.folder, { recursive: true, force: true, maxRetries: 10 });
  if (orders?.release !== undefined) {
    const { words, cwd } = orders.release;
    const main = fileURLToPath(new URL('../../../cli/main.js', import.meta.url));
    // The call has its own time limit. If it fails, the lease expires.
    spawnSync(process.execPath, [main, ...words], { cwd: existsSync(cwd) ? cwd : '/', stdio: ['ignore', 'ignore', 3] });
  }
}

// oxlint-disable-next-line typescript/no-floating-promises -- the bundle has no top-level await, and a rejection ends the process
followOrders().then(cleanUp);
