/** One scenario's own domain and rows, and the calls of an adapter on them. */
import type { Adapter, Message, Pending } from '../../suites/clients/conformance/adapter.js';
import type { Database } from './database.js';

/** A double cannot tell the tokens above this one apart. */
const BASE = 2n ** 60n;
let last = 0;

/** Returns the headers of the lease with the `nth` token. */
export function headersOf(domain: string, nth: number, more: Record<string, string> = {}): Record<string, string> {
  const fields = { domain, token: tokenOf(nth), cluster: 'prod', incarnation: 'a'.repeat(32), ...more };
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [`fencing-${name}`, `"${value}"`]));
}

export function tokenOf(nth: number): string {
  return String(BASE + BigInt(nth));
}

export const SHARED = { shared: 'true' };

export class Stage {
  /** The id of a row in both tables. `plain` also has the row `-row`. */
  readonly row = ++last;
  readonly domain = `fenced/${this.row}`;
  readonly read = { read: this.row };
  readonly increment = { increment: this.row };
  readonly adapter: Adapter;
  readonly database: Database;

  private constructor(adapter: Adapter, database: Database) {
    this.adapter = adapter;
    this.database = database;
  }

  /** Creates the rows under the first token. */
  static async start(adapter: Adapter, database: Database): Promise<Stage> {
    const stage = new Stage(adapter, database);
    const { row, domain } = stage;
    await database.one(`insert into plain values (${row}, 0), (${-row}, 0)`);
    const { error, message } = await stage.run(1, [{ sql: `insert into counters values (${row}, '${domain}', 0)` }]);
    if (error !== undefined) throw new Error(message);
    return stage;
  }

  lease(nth: number, more?: Record<string, string>): object {
    return headersOf(this.domain, nth, more);
  }

  /** The limit outlasts every wait of the suite, unless `options` set another. */
  begin(lease: number | object, steps: readonly object[], options: object = {}): Pending {
    const headers = typeof lease === 'number' ? this.lease(lease) : lease;
    return this.adapter.send('fenced', { lease: headers, steps, limitMs: 600_000, ...options });
  }

  run(lease: number | object, steps: readonly object[], options?: object): Promise<Message> {
    return this.begin(lease, steps, options).result();
  }

  write(lease: number | object, statements: readonly object[], options: object = {}): Pending {
    const headers = typeof lease === 'number' ? this.lease(lease) : lease;
    return this.adapter.send('write', { lease: headers, statements, limitMs: 600_000, ...options });
  }

  /** The statement for `write` that adds to the row of the protected table. */
  add(amount: number): object {
    return { text: 'update counters set n = n + $1 where id = $2', values: [amount, this.row] };
  }

  /** Returns the call once it has reached its wait. */
  async held(call: Pending): Promise<Pending> {
    await this.adapter.until('the work to wait', () => {
      if (this.adapter.events(call).length > 0) return true;
      if (call.response() !== undefined) throw new Error(`the call ended early: ${JSON.stringify(call.response())}`);
      return false;
    });
    return call;
  }

  resume(call: Pending): Promise<Message> {
    this.adapter.send('resume', { target: call.id });
    return call.result();
  }

  /** Changes the fence without the adapter's knowledge, as another process or a failover does. */
  async setFence(nth: number): Promise<void> {
    const { database, domain } = this;
    await database.one(`update ${database.fences} set token = ${tokenOf(nth)} where domain = '${domain}'`);
  }

  async queued(count: number): Promise<void> {
    await this.adapter.until('a wait for the fence', async () => (await this.database.waiting(this.domain)) >= count);
  }

  /** The statement that increments a row of the unprotected table. */
  plain(row = this.row): string {
    return `update plain set n = n + 1 where id = ${row}`;
  }

  async stored(table = 'counters', row = this.row): Promise<number> {
    return Number(await this.database.one(`select n from ${table} where id = ${row}`));
  }
}
