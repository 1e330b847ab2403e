/** Sends seeded payments through the adapters of `test/guard/fenced`. Each adapter holds its own leases. */
import { join } from 'node:path';
import { expect } from 'vitest';
import { nextInt, type Random } from '../../../src/base/random.js';
import { chance, hexId, pick } from '../../suites/sim/random.js';
import { endWithTest } from '../../support/cleanup.js';
import { Adapter, type Message } from '../../suites/clients/conformance/adapter.js';
import { buildGuardAdapter } from '../../suites/clients/go/toolchain.js';
import { javaGuardAdapter } from '../../suites/clients/java/toolchain.js';
import { PACKAGE, pythonWith } from '../../suites/clients/python/environment.js';
import { ofDomain, type Route, TTL_MS } from './route.js';

export const DOMAINS = Array.from({ length: 50 }, (_, at) => `accounts/${at}`);
export const BATCH_SIZE = 20;
const CALLS = ['fenced', 'write'] as const;

interface Tenure {
  readonly adapter: Adapter;
  readonly domain: string;
  readonly grant: Message;
}

/** The payments of one transaction. */
interface Batch extends Tenure {
  readonly payments: readonly string[];
  /** `committed`, or the adapter's error. After `failed`, the transaction may have committed. */
  outcome?: string;
}

/** Returns JSON in the form in which PostgreSQL prints it, so the receiver must get the same bytes. */
function payment(random: Random, domain: string): string {
  const uint64 = (): bigint => BigInt(`0x${hexId(random).slice(16)}`);
  // One payment in a thousand is too large for a claim.
  const memo = chance(random, 1) ? `, "memo": "${hexId(random).repeat(nextInt(random, 9_000, 30_000))}"` : '';
  return `{"to": ${uint64()}, "sum": ${uint64()}.${uint64()}0, "from": "${domain}"${memo}}`;
}

export class Producers {
  readonly adapters: readonly Adapter[];
  readonly batches: Batch[] = [];
  domains: readonly string[] = DOMAINS;
  readonly #route: Route;

  private constructor(route: Route, adapters: readonly Adapter[]) {
    this.#route = route;
    this.adapters = adapters;
  }

  /** The adapters are those of TypeScript, Python, Go and Java, in this order. */
  static async start(route: Route, go = { race: true }): Promise<Producers> {
    await route.pool.query(`create table batches (id integer primary key, position bigint generated always as identity);
      grant insert on batches to app`);
    const start = async (GUARD_LIBRARY: string, ...command: string[]) => {
      const variables = {
        ...route.variables,
        GUARD_LIBRARY,
        GUARD_URL: route.url('app'),
        PYTHONPATH: join(PACKAGE, 'src'),
      };
      return endWithTest(await Adapter.start(command, route.endpoints, variables));
    };
    return new Producers(route, [
      await start('pg', process.execPath, join(import.meta.dirname, '../fenced/typescript-adapter.mjs')),
      await start('psycopg', await pythonWith(), '-B', join(PACKAGE, 'tests/guard_adapter.py')),
      await start('pgx', endWithTest(await buildGuardAdapter(go)).path),
      await start('jdbc', ...(await javaGuardAdapter())),
    ]);
  }

  /** Compares the received payments with the committed batches, by the database's record and not that of the outbox. */
  async verify(): Promise<{ committed: Batch[]; received: string[] }> {
    const { rows } = await this.#route.pool.query<{ id: number }>('select id from batches order by position');
    const committed = rows.map(({ id }) => this.batches[id] ?? expect.unreachable());
    const received = this.#route.received();
    expect(received.length).toBe(committed.length * BATCH_SIZE);
    const payments = committed.flatMap((batch) => batch.payments);
    for (const domain of this.domains) expect(ofDomain(received, domain), domain).toEqual(ofDomain(payments, domain));
    for (const [id, batch] of this.batches.entries())
      if (batch.outcome !== 'failed')
        expect(committed.includes(batch), `batch ${id}: ${batch.outcome}`).toBe(batch.outcome === 'committed');
    return { committed, received };
  }

  /** Drops all records of the verified payments. */
  async forget(): Promise<void> {
    await this.#route.pool.query('truncate batches');
    this.#route.forgetReceived();
    this.batches.length = 0;
    for (const adapter of this.adapters) adapter.forgetMessages();
  }

  /** Commits `count` batches in short tenures. Some further transactions fail after their last `enqueue`. */
  async produce(random: Random, count: number): Promise<void> {
    for (let left = count; left > 0;) {
      const tenure = await acquire(pick(random, this.adapters), pick(random, this.domains));
      if (chance(random, 100)) await this.#send(random, tenure, 'fenced', { fail: true });
      do if ((await this.#settle(random, tenure, pick(random, CALLS))) === 'committed') left--;
      while (left > 0 && chance(random, 600));
      await release(tenure);
    }
  }

  /** Pauses a holder until another language has written under its domain. Both of its calls must then be rejected. */
  async pausePastTtl(random: Random, adapter: Adapter): Promise<void> {
    const former = await acquire(adapter, pick(random, this.domains));
    await this.#settle(random, former, 'write');
    adapter.signal('SIGSTOP');
    const others = this.adapters.filter((each) => each !== adapter);
    await adapter.until('the commit of a successor', async () => {
      const next = await acquire(pick(random, others), former.domain);
      const outcome = await this.#settle(random, next, 'write');
      await release(next);
      return outcome === 'committed';
    });
    adapter.signal('SIGCONT');
    for (const call of CALLS) expect(await this.#settle(random, former, call)).toBe('stale');
    await release(former);
  }

  /** Sends new batches until the fence accepts or rejects one. */
  #settle(random: Random, tenure: Tenure, call: string): Promise<string> {
    const decided = async () => {
      const outcome = await this.#send(random, tenure, call);
      return outcome !== 'failed' && outcome !== 'limit' && outcome;
    };
    return tenure.adapter.until('a decision of the fence', decided, { everyMs: 250 });
  }

  async #send(random: Random, tenure: Tenure, call: string, ...more: object[]): Promise<string> {
    const { adapter, domain, grant } = tenure;
    const batch: Batch = { ...tenure, payments: Array.from({ length: BATCH_SIZE }, () => payment(random, domain)) };
    const sql = `insert into batches values (${this.batches.push(batch) - 1})`;
    const parts = batch.payments.map((json) => ({
      enqueue: { queue: 'pay', domain, json, asValue: chance(random, 500) },
    }));
    const work = call === 'write' ? { statements: [{ text: sql }, ...parts] } : { steps: [{ sql }, ...parts, ...more] };
    const { error, message } = await adapter.send(call, { lease: grant.lease, limitMs: TTL_MS, ...work }).result();
    expect(error, message).not.toBe('rejected');
    // A crash loses nothing that was acknowledged.
    expect(error, message).not.toBe('moved_back');
    batch.outcome = error ?? 'committed';
    return batch.outcome;
  }
}

function acquire(adapter: Adapter, domain: string): Promise<Tenure> {
  const granted = async () => {
    const grant = await adapter.send('headers', { acquire: { domain, ttlMs: TTL_MS, shared: false } }).result();
    return grant.error === undefined && { adapter, domain, grant };
  };
  return adapter.until(`the lease on ${domain}`, granted, { everyMs: 250 });
}

/** A lease whose release fails expires. */
function release({ adapter, grant }: Tenure): Promise<Message> {
  return adapter.send('release', { target: grant.id }).result();
}
