/** The database of the programs, behind a proxy that can drop the response to a commit. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { PostgresKind } from '../../support/third-party/postgres.js';
import { until } from '../../support/until.js';
import { FencedDatabase } from '../postgres/database.js';
import type { Balances } from './oracle.js';
import type { Table } from './program.js';

const DROP_MARK = 'the proxy drops this response';
/** A pool that got this error would lend the connection again, until it also sees the socket close. */
const TERMINATED = '\0C57P01\0';
/** The protocol's message ReadyForQuery, outside a transaction. */
const IDLE = 'Z\0\0\0\x05I';

/** No table is protected, so only the guard stands between a stray write and its commit. */
const SCHEMA = `
  create table plain (id int primary key, balance int not null default 0, version int not null default 1);
  create table versioned (like plain including all);
  create table at_commit (fault text);
  create function inject() returns trigger language plpgsql as $$ begin
    if new.fault = 'terminate' then perform pg_terminate_backend(pg_backend_pid()), pg_sleep(60); end if;
    raise warning 'the proxy drops % response', 'this';
    return null;
  end $$;
  create constraint trigger inject after insert on at_commit initially deferred for each row execute function inject()`;

function relay(client: Socket, port: number): void {
  const server = connect({ host: '127.0.0.1', port, noDelay: true });
  let isDropping = false;
  client.pipe(server);
  server.on('data', (chunk: Buffer) => {
    isDropping ||= chunk.includes(DROP_MARK) || chunk.includes(TERMINATED);
    if (!isDropping) client.write(chunk);
    else if (chunk.includes(IDLE)) server.destroy();
  });
  server.on('error', () => undefined).on('close', () => client.end());
  client.on('error', () => undefined).on('close', () => server.destroy());
}

export class ProgramDatabase implements AsyncDisposable {
  readonly #database: FencedDatabase;
  readonly #proxy: Server;

  private constructor(database: FencedDatabase) {
    this.#database = database;
    this.#proxy = createServer({ noDelay: true }, (client) => {
      relay(client, database.server.connection.port);
    });
  }

  static async start(kind: PostgresKind): Promise<ProgramDatabase> {
    const database = new ProgramDatabase(await FencedDatabase.start(kind));
    await once(database.#proxy.listen(0, '127.0.0.1'), 'listening');
    await database.#database.pool.query(SCHEMA);
    return database;
  }

  /** The port for an interpreter. */
  get port(): number {
    return (this.#proxy.address() as AddressInfo).port;
  }

  async createRows(id: number): Promise<void> {
    await this.#database.pool.query(`insert into plain values (${id}); insert into versioned values (${id})`);
  }

  /** Raises the fence, and adds 100 to the row if a table is given. Fails if an abandoned transaction blocks that. */
  async write(domain: string, token: number, id: number, table?: Table): Promise<void> {
    const update = `update ${table} set balance = balance + 100, version = version + 1 where id = ${id}`;
    await this.#database.pool.query(`set local lock_timeout = '20s';
      select fencing.advance('${domain}', ${token}, 'fencepost:test', 'first'); ${table === undefined ? '' : update}`);
  }

  async balances(id: number): Promise<Balances> {
    const sql = `select json_build_object('plain', p.balance, 'versioned', v.balance)
      from plain p join versioned v using (id) where id = $1`;
    return (await this.#database.one(sql, [id])) as Balances;
  }

  /** Waits for the statements that a driver has given up on. */
  async settle(): Promise<void> {
    const sql = `select count(*) = 1 from pg_stat_activity where state = 'active' and backend_type = 'client backend'`;
    await until('every statement to end', async () => (await this.#database.one(sql)) === true);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#proxy.close();
    await this.#database[Symbol.asyncDispose]();
  }
}
