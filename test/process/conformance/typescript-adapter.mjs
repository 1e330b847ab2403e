/** The adapter of the TypeScript client. Its argument is the root of the package. */
/* global AbortController */
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';

const { connect, AbortedError, NotGrantedError } = await import(
  pathToFileURL(join(process.argv[2], 'dist/client/index.js')).href
);

const client = connect();
const leases = new Map();
const cancels = new Map();
const write = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);

const OPERATIONS = {
  async acquire({ id, domain, ttlMs, waitMs }) {
    cancels.set(id, new AbortController());
    const lease = await client.acquire(domain, { ttlMs, waitMs, signal: cancels.get(id).signal });
    leases.set(id, lease);
    lease.signal.addEventListener('abort', () => write({ event: 'lost', target: id }));
    return { token: String(lease.token) };
  },
  cancel: ({ target }) => cancels.get(target).abort(),
  check: ({ target }) => ({ valid: leases.get(target).isHeld(), remainingMs: leases.get(target).leftMs() }),
  release: ({ target }) => leases.get(target).release(),
};

async function run(command) {
  try {
    write({ id: command.id, ...(await OPERATIONS[command.op](command)) });
  } catch (error) {
    const kind =
      error instanceof AbortedError ? 'cancelled' : error instanceof NotGrantedError ? 'not_granted' : 'failed';
    write({ id: command.id, error: kind, message: error.message });
  }
}

write({ event: 'ready' });
for await (const line of createInterface({ input: process.stdin })) run(JSON.parse(line));
await client.close();
