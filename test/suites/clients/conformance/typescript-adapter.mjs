/** The adapter of the TypeScript client. Its argument is the root of the package. */
/* global AbortController */
import dns from 'node:dns';
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';

const { connect, shardOf, AbortedError, NotGrantedError } = await import(
  pathToFileURL(join(process.argv[2], 'dist/client/index.js')).href
);

// Only the scenario with a silent address uses a name.
dns.promises.lookup = async () => ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));

async function fetchToken() {
  const result = await text(createConnection(process.env.TOKEN_PORT, '127.0.0.1'));
  if (result.startsWith('error')) throw new Error(result);
  return result;
}

const client = connect({
  bearerTokenCallback: process.env.TOKEN_PORT && fetchToken,
  ...(process.env.CALL_TIMEOUT_MS && { callTimeoutMs: Number(process.env.CALL_TIMEOUT_MS) }),
});
const leases = new Map();
const cancels = new Map();
/** Ends the running job of each schedule. */
const jobEnds = new Map();
const write = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);

const refOf = ({ domain, token }) => ({ domain, token: String(token) });
const signalOf = (id) => cancels.set(id, new AbortController()).get(id).signal;

async function report(observations, target) {
  for await (const { changes } of observations)
    for (const change of changes)
      if (change.type !== 'queueChanged') write({ event: change.type, target, ...refOf(change.lease ?? change) });
}

async function work(fields, { token }, stop) {
  write({ event: 'started', ...fields, token: String(token) });
  if (!stop.aborted) await once(stop, 'abort');
  write({ event: 'stopped', ...fields, token: String(token) });
}

let finish;
const finished = new Promise((resolve) => (finish = resolve));
process.on('SIGTERM', () => client.close().then(() => process.exit(0)));

const OPERATIONS = {
  slowWork({ id, kind, domain, ttlMs, closes }) {
    const slow = async (lease, stop = lease.signal) => {
      write({ event: 'started', target: id, ...refOf(lease) });
      if (closes) await client.close();
      if (!stop.aborted) await once(stop, 'abort');
      write({ event: 'stopping', target: id });
      await finished;
    };
    if (kind !== 'group') return client[kind](domain, { ttlMs }, slow);
    return client.group(domain, { shards: 1, ttlMs }, (_, lease, stop) => slow(lease, stop));
  },
  failingWork: ({ domains, ttlMs }) =>
    client.withLeases(domains, { ttlMs }, () => Promise.reject(new Error('a secret'))),
  staleLeader: ({ id, domain, ttlMs }) =>
    client.elect(domain, { ttlMs }, async (lease) => {
      write({ event: 'started', target: id, ...refOf(lease) });
      await finished;
      const { FenceError } = await import(pathToFileURL(join(process.argv[2], 'dist/guard/postgres/index.js')).href);
      throw new FenceError({ status: 'stale', fence: lease.token + 1n });
    }),
  finish: () => finish(),
  forget() {
    cancels.clear();
    leases.clear();
  },
  close: () => client.close(),
  async acquire({ id, domain, ttlMs, waitMs, slots, shared, coolDownMs, crashGraceMs, progressTimeoutMs }) {
    const options = { ttlMs, waitMs, slots, shared, coolDownMs, crashGraceMs, progressTimeoutMs };
    const lease = await client.acquire(domain, { ...options, signal: signalOf(id) });
    leases.set(id, [lease]);
    lease.signal.addEventListener('abort', () => write({ event: 'lost', target: id }));
    return refOf(lease);
  },
  async acquireAll({ id, domains, ttlMs, waitMs }) {
    leases.set(id, await client.acquireAll(domains, { ttlMs, waitMs }));
    return { leases: leases.get(id).map(refOf) };
  },
  cancel: ({ target }) => cancels.get(target).abort(),
  progress: ({ target }) => leases.get(target)[0].progress(),
  check({ target }) {
    const [lease] = leases.get(target);
    return { valid: lease.isHeld(), remainingMs: lease.leftMs(), state: lease.state };
  },
  async release({ target }) {
    for (const lease of leases.get(target)) await lease.release();
  },
  async list({ prefix }) {
    const found = [];
    for await (const { lease } of client.list(prefix)) if (lease !== undefined) found.push(refOf(lease));
    return { leases: found };
  },
  async watch({ id, prefix }) {
    const observations = client.observe(prefix, { signal: signalOf(id) });
    await observations.next();
    report(observations, id);
  },
  group: ({ id, name, shards, ttlMs, rebalanceDelayMs, crashGraceMs, progressTimeoutMs, work: kind }) =>
    client.group(
      name,
      { shards, ttlMs, rebalanceDelayMs, crashGraceMs, progressTimeoutMs, signal: signalOf(id) },
      async (shard, lease, stop) => {
        if (kind === 'fails' || (kind === 'firstFails' && shard === 0)) throw new Error('the work failed');
        if (kind !== 'returns') await work({ target: id, shard }, lease, stop);
      },
    ),
  elect: ({ id, domain, ttlMs, crashGraceMs, progressTimeoutMs }) =>
    client.elect(domain, { ttlMs, crashGraceMs, progressTimeoutMs, signal: signalOf(id) }, (lease, stop) =>
      work({ target: id }, lease, stop),
    ),
  schedule: ({ id, domain, ttlMs, cron, timeZone, everyMs, latestOnly }) =>
    client.schedule(
      domain,
      { ttlMs, cron, timeZone, everyMs, latestOnly, signal: signalOf(id) },
      async (lease, run) => {
        const { promise: fails, resolve } = Promise.withResolvers();
        jobEnds.set(id, resolve);
        write({ event: 'started', target: id, ...refOf(lease), dueAtMs: run.dueAt.getTime(), attempt: run.attempt });
        if (await fails) throw new Error('the job failed');
      },
    ),
  endJob: ({ target, fails }) => jobEnds.get(target)(fails),
  shardOf: ({ key, shards }) => ({ shard: shardOf(key, shards) }),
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

write({ event: 'ready', complete: true });
for await (const line of createInterface({ input: process.stdin })) run(JSON.parse(line));
for (const cancel of cancels.values()) cancel.abort();
await client.close();
