/** Runs the programs of ../README.md in one library. The arguments are the library's name and the database's port. */
import process from 'node:process';
import { createInterface } from 'node:readline';
import * as guards from 'fencepost/guard/postgres';
import { LIBRARIES } from './libraries.mjs';

const [name, port] = process.argv.slice(2);
const ignore = () => undefined;
const libraries = new Map();

/** Opens the library once for each combination of settings. */
async function libraryFor({ hasCache, timeoutMs }) {
  const connection = { connectionString: `postgres://postgres@127.0.0.1:${port}/postgres`, query_timeout: timeoutMs };
  const key = `${hasCache} ${timeoutMs}`;
  if (!libraries.has(key)) libraries.set(key, await LIBRARIES[name]({ connection, hasCache }));
  return libraries.get(key);
}

/** A transaction of the program, which stays open between two commands. */
class OpenTransaction {
  #rest = Promise.withResolvers();
  #begun = Promise.withResolvers();
  #ended;

  constructor(library, isolation) {
    const work = async (tx) => {
      this.#begun.resolve({ tx });
      const rest = await this.#rest.promise;
      await rest(tx);
    };
    this.#ended = Promise.resolve(library.begin(work, isolation));
    this.#ended.catch(this.#begun.reject);
    this.#begun.promise.catch(ignore);
  }

  async use(work) {
    await work((await this.#begun.promise).tx);
  }

  end(work) {
    this.#rest.resolve(work);
    return this.#ended;
  }
}

class Session {
  #open;
  #guard;

  constructor(settings, { id, isolation }) {
    Object.assign(this, { settings, id, isolation });
  }

  async read(table) {
    const library = await libraryFor(this.settings);
    const load = (tx) => library.load(tx, table, this.id, false);
    if (this.settings.kind !== 'joined') return load(library.db);
    this.#open ??= new OpenTransaction(library, this.isolation);
    return this.#open.use(load);
  }

  #newGuard({ db, guardOf = (options) => guards.postgresOrm(db, options) }) {
    return guardOf({ isolation: this.isolation, limitMs: 60_000 });
  }

  async #guarded(lease, work) {
    const library = await libraryFor(this.settings);
    this.#guard ??= this.#newGuard(library);
    if (this.settings.kind !== 'joined') return this.#guard.fenced(lease, (tx) => work(library, tx));
    const transaction = this.#open ?? new OpenTransaction(library, this.isolation);
    this.#open = undefined;
    return transaction.end((tx) => this.#guard.advance(tx, lease).then(() => work(library, tx)));
  }

  async call(given, actions) {
    const lease = { ...given, token: BigInt(given.token), cluster: 'test', incarnation: 'first' };
    const returned = Promise.withResolvers();
    const result = {};
    const branches = [];
    const work = async (library, tx) => {
      result.seen = [];
      for (const action of actions) {
        const send = async () => library.raw(tx, action.text);
        if (action.do === 'throw') throw new Error('the work has failed');
        else if (action.do === 'sql') await send();
        else if (action.do === 'nested') await this.#nest(library, lease, action.text).catch(ignore);
        else if (action.when === 'late') branches.push(returned.promise.then(send).catch(ignore));
        else if (action.when === 'racing') branches.push(repeat(send).catch(ignore));
        else result.seen.push(await this.#use(library, tx, action));
      }
      result.hasFinished = true;
    };
    await this.#guarded(lease, work).catch(async (error) => {
      Object.assign(result, { error: String(error), isGuardError: error instanceof guards.GuardError });
      await this.close();
    });
    returned.resolve();
    await Promise.all(branches);
    return result;
  }

  async #nest(library, lease, text) {
    await this.#newGuard(library).fenced(lease, (tx) => library.raw(tx, text));
  }

  async #use(library, tx, { do: verb, table, access }) {
    const entity = await library.load(tx, table, this.id, access === 'locked');
    const { balance } = entity;
    if (verb === 'add') await library.store(tx, table, entity, balance + 1);
    return balance;
  }

  async close() {
    await this.#open?.end(ignore).catch(ignore);
    this.#open = undefined;
  }
}

async function repeat(send) {
  for (let count = 0; count < 20; count++) await send();
}

let sessions = [];

async function perform(command) {
  if (command.op === 'call') return sessions[command.session].call(command.lease, command.actions);
  if (command.op === 'read') {
    await sessions[command.session].read(command.table).catch(ignore);
  } else {
    for (const session of sessions) await session.close();
    sessions = command.sessions.map((settings) => new Session(settings, command));
  }
  return {};
}

for await (const line of createInterface(process.stdin)) console.log(JSON.stringify(await perform(JSON.parse(line))));
process.exit();
