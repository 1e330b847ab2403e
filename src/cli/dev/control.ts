/**
 * `fencepost dev --control`: a throw-away cluster that takes commands as JSON lines. The command's help
 * describes them.
 */
import { createInterface } from 'node:readline';
import { errorMessage } from '../../base/error-message.js';
import type { Client, Lease } from '../../client/index.js';
import { SILENT_LOGGER } from '../../client/lease/events.js';
import { FaultyCluster } from '../../testing/processes/faulty-cluster.js';
import type { ProcessNode } from '../../testing/processes/nodes.js';
import { forceEnd, SUCCESSOR, supersede } from '../../testing/supersede.js';
import { trigger } from '../../testing/trigger.js';
import { EXIT, type Io } from '../io.js';
import { reset } from './reset.js';

type Fields = Readonly<Record<string, unknown>>;

/** Each command, with the field that it takes beside `op` and `id`. */
const ARGUMENT = {
  leader: undefined,
  killLeader: undefined,
  kill: 'node',
  restart: 'node',
  pause: 'node',
  resume: 'node',
  partition: 'nodes',
  heal: undefined,
  expire: 'domain',
  supersede: 'domain',
  release: 'domain',
  trigger: 'domain',
  reset: undefined,
  stop: undefined,
} as const;

const RESET_CALL_TIMEOUT_MS = 30_000;

type Op = keyof typeof ARGUMENT;

/** Runs a cluster of `count` nodes until a `stop` command, the end of standard input, or `stop`. */
export async function runControlled(count: number, io: Io, stop: AbortSignal): Promise<number> {
  let session: Session | undefined;
  try {
    const cluster = new FaultyCluster(stop);
    session = new Session(cluster, io);
    await cluster.bootstrap(count);
    const ids = cluster.nodes.map(({ name }) => name);
    const apiEndpoints = cluster.nodes.map(({ apiAddress }) => apiAddress);
    io.out(JSON.stringify({ event: 'ready', ids, endpoints: cluster.endpoints, apiEndpoints }));
    for await (const line of createInterface({ input: process.stdin, signal: stop })) {
      if (line.trim() !== '') io.out(JSON.stringify(await session.respond(line)));
      if (session.stopped || stop.aborted) break;
    }
    return EXIT.ok;
  } catch (error) {
    if (stop.aborted) return EXIT.ok;
    io.err(`The cluster did not start: ${errorMessage(error)}`);
    return EXIT.failed;
  } finally {
    process.stdin.destroy();
    await session?.stop();
  }
}

class Session {
  stopped = false;
  readonly #cluster: FaultyCluster;
  readonly #io: Io;
  /** The leases that `supersede` has acquired, by domain. */
  readonly #successors = new Map<string, Lease>();
  #client: Client | undefined;

  constructor(cluster: FaultyCluster, io: Io) {
    this.#cluster = cluster;
    this.#io = io;
  }

  /** Runs one command. An invalid one changes nothing, and the session goes on. */
  async respond(line: string): Promise<Fields> {
    const { id, op, ...fields } = parseObject(line);
    if (!isOp(op)) {
      const error = `Expected a JSON object whose "op" is one of ${Object.keys(ARGUMENT).join(', ')}. Got: ${line.slice(0, 200)}`;
      return { ok: false, id, error };
    }
    try {
      const name = ARGUMENT[op];
      const unknown = Object.keys(fields).find((field) => field !== name);
      if (unknown !== undefined)
        throw new Error(`unknown field ${JSON.stringify(unknown)}. The command takes ${name ? `"${name}"` : 'none'}.`);
      return { ok: true, id, ...(await this.#run(op, name && fields[name])) };
    } catch (error) {
      const message = errorMessage(error);
      return { ok: false, id, error: message.startsWith(`${op}: `) ? message : `${op}: ${message}` };
    }
  }

  async stop(): Promise<void> {
    if (this.stopped) return;
    this.stopped = true;
    await this.#client?.close();
    await this.#cluster[Symbol.asyncDispose]();
  }

  async #run(op: Op, argument: unknown): Promise<Fields> {
    const cluster = this.#cluster;
    switch (op) {
      case 'leader':
      case 'killLeader': {
        const leader = await cluster.untilLeader();
        if (op === 'killLeader') await cluster.kill(leader);
        return { node: leader.name };
      }
      case 'supersede':
        return { lease: await this.#supersede(domainOf(argument)) };
      case 'trigger': {
        const domain = domainOf(argument);
        await cluster.untilLeader();
        const dueAt = await trigger(cluster.endpoints, domain);
        return { dueAt: dueAt.toISOString() };
      }
      case 'expire':
        await this.#expire(domainOf(argument));
        break;
      case 'release':
        await this.#release(domainOf(argument));
        break;
      case 'reset':
        await this.#reset();
        break;
      case 'kill':
      case 'restart':
        await cluster[op](this.#node(argument));
        break;
      case 'pause':
      case 'resume':
        cluster.setPaused(this.#node(argument), op === 'pause');
        break;
      case 'partition':
      case 'heal':
        cluster.partition(op === 'heal' ? [] : this.#side(argument));
        break;
      case 'stop':
        await this.stop();
    }
    return {};
  }

  async #connected(): Promise<Client> {
    await this.#cluster.untilLeader();
    // Loading the client at the start would delay every cluster.
    const { connect } = await import('../../client/index.js');
    return (this.#client ??= connect({ endpoints: this.#cluster.endpoints, holder: SUCCESSOR, logger: SILENT_LOGGER }));
  }

  /** Production nodes have no way to skip a TTL, so the lease is released by force. */
  async #expire(domain: string): Promise<void> {
    const client = await this.#connected();
    const { lease } = await client.get(domain);
    if (lease === undefined)
      throw new Error(`${domain} is not held. Name the domain of the lease, such as "billing/shards#3" for a shard.`);
    await forceEnd(client, domain, lease.token, 'expired by a test');
  }

  async #supersede(domain: string): Promise<Fields> {
    const lease = await supersede(await this.#connected(), domain);
    this.#successors.set(domain, lease);
    const { token, issuer, cluster, incarnation } = lease;
    return { domain, token: String(token), issuer, cluster, incarnation };
  }

  async #release(domain: string): Promise<void> {
    const lease = this.#successors.get(domain);
    if (lease === undefined) throw new Error(`${domain} was not superseded. Release other leases with your client.`);
    await this.#cluster.untilLeader();
    await lease.release();
  }

  async #reset(): Promise<void> {
    await this.#cluster.untilLeader();
    await Promise.all([...this.#successors.values()].map((lease) => lease.release()));
    this.#successors.clear();
    // The client has no method that ends a cool-down.
    const connection = await this.#io.connect(this.#cluster.endpoints, RESET_CALL_TIMEOUT_MS);
    try {
      await reset(connection);
    } finally {
      connection.close();
    }
  }

  #node(id: unknown): ProcessNode {
    const { nodes } = this.#cluster;
    const node = nodes.find(({ name }) => name === id);
    if (node !== undefined) return node;
    const problem = id === undefined ? '"node" is missing' : `there is no node ${JSON.stringify(id)}`;
    throw new Error(`${problem}. Name one of ${nodes.map(({ name }) => name).join(', ')}.`);
  }

  #side(ids: unknown): ProcessNode[] {
    if (!Array.isArray(ids)) throw new Error('"nodes" must be a list of node ids, such as ["n1"].');
    const side = new Set(ids.map((id) => this.#node(id)));
    const all = this.#cluster.nodes.length;
    if (side.size === 0 || side.size === all)
      throw new Error(`both sides need a node, but the list has ${side.size} of ${all}. List only one side.`);
    return [...side];
  }
}

function isOp(op: unknown): op is Op {
  return typeof op === 'string' && Object.hasOwn(ARGUMENT, op);
}

/** Returns no fields for a line that is not a JSON object. */
function parseObject(line: string): Fields {
  try {
    // Trimming also removes a byte order mark.
    return Object(JSON.parse(line.trim())) as Fields;
  } catch {
    return {};
  }
}

function domainOf(value: unknown): string {
  if (typeof value !== 'string') throw new Error('"domain" must be a string, such as "orders/eu".');
  return value;
}
