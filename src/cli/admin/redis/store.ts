/** Reads, resets and diagnoses the fences of a Redis server. */
import { fault, note } from '../../admin/findings.js';
import { ResourceError } from '../../admin/resource-error.js';
import type { Diagnosis, FenceStore, Finding, ResetRequest, ResourceKind, StoredFence } from '../../admin/store.js';
import { FENCE_DAMAGE_LUA, fenceKey, PREFIX } from '../../../guard/redis/script.js';
import { type ServerProblem, serverProblems } from '../../../guard/redis/server-check.js';
import { RedisConnection } from './connection.js';

/** Number of fences read per batch. */
const PAGE = 1_000;

/** Lua prelude: returns `{}` if the fence is absent and `{damage}` if it is damaged. Otherwise it sets `stored`. */
const LOAD_FENCE = `
${FENCE_DAMAGE_LUA}
local ttl = redis.call('PTTL', KEYS[1])
if ttl == -2 then return {} end
local stored = redis.pcall('HMGET', KEYS[1], 'token', 'issuer', 'incarnation')
local damage = fault(stored, ttl)
if damage then return {damage} end`;

const READ = `#!lua flags=no-writes${LOAD_FENCE}
return stored`;

/** ARGV: token, note and optionally a new incarnation. A single script, so that no raise can interleave. */
const RESET = `#!lua${LOAD_FENCE}
local time = redis.call('TIME')
redis.call('HSET', KEYS[1], 'token', ARGV[1], 'incarnation', ARGV[3] or stored[3])
redis.call('RPUSH', KEYS[2], cjson.encode({
  at = time[1] .. string.format('%06d', time[2]), token_before = stored[1], token_after = ARGV[1], note = ARGV[2],
}))
return stored`;

/** The key of the log of manual resets: a list of JSON documents, with `at` in microseconds. The guard ignores it. */
function historyKey(domain: string): string {
  return `fencepost:history:{${domain}}`;
}

/** Redis support for `fencepost fence`. It uses the user's own `ioredis`, node-redis or `iovalkey` package. */
export const redis: ResourceKind = {
  schemes: ['redis', 'rediss'],
  addressFormat: 'redis://HOST:PORT/DATABASE',
  migration: () => undefined,
  addressError: (address) => {
    if (!URL.canParse(address)) return 'is not a URL; write special characters as %XX';
    const { protocol, hostname, pathname, searchParams } = new URL(address);
    if (hostname === '') return 'names no host: redis://HOST:PORT/DATABASE';
    // A driver that ignores such a parameter would send the password in clear.
    if (protocol === 'redis:' && searchParams.keys().some((name) => /ssl|tls/i.test(name)))
      return 'has a TLS parameter, but no TLS: begin it with rediss://, or remove the parameter';
    return databaseOf(pathname) === undefined ? 'has a non-numeric database: use redis://HOST:PORT/0' : undefined;
  },
  async open(address, runtime) {
    const url = new URL(address);
    const connection = new RedisConnection(url, runtime);
    return new RedisStore(connection, await connection.open(databaseOf(url.pathname) ?? '0'));
  },
};

function databaseOf(pathname: string): string | undefined {
  const [, number] = /^\/?(\d*)$/.exec(pathname) ?? [];
  return number === '' ? '0' : number;
}

/** A valid fence, a description of a damaged one, or undefined if the domain has no fence. */
type FenceLookup = StoredFence | { readonly domain: string; readonly damage: string } | undefined;

class RedisStore implements FenceStore {
  readonly name: string;
  readonly #connection: RedisConnection;
  /** The reply of `INFO`. */
  readonly #info: string;
  /** Whether the server is a node of a Redis Cluster. */
  readonly #isNode: boolean;

  constructor(connection: RedisConnection, info: string) {
    this.#connection = connection;
    this.#info = info;
    const valkey = /^valkey_version:(\S+)/m.exec(info)?.[1];
    const version = valkey ?? /^redis_version:(\S+)/m.exec(info)?.[1] ?? '';
    this.name = `${valkey === undefined ? 'Redis' : 'Valkey'} ${version}, ${connection.displayAddress}`;
    this.#isNode = /^cluster_enabled:1/m.test(info);
  }

  migrate() {
    return Promise.resolve({ before: undefined });
  }

  async *fences(): AsyncGenerator<StoredFence> {
    for await (const lookup of this.#all()) yield requireIntact(lookup);
  }

  async fence(domain: string) {
    const lookup = await this.#read(domain);
    return lookup === undefined ? undefined : requireIntact(lookup);
  }

  observed() {
    // Only the guard compares tokens on Redis. The server does not record writes that bypass it.
    return Promise.resolve([]);
  }

  async reset({ domain, token, note, incarnation }: ResetRequest) {
    const keys = [fenceKey(domain), historyKey(domain)];
    const more = incarnation === undefined ? [] : [incarnation];
    const reply = await this.#connection.change('EVAL', RESET, '2', ...keys, String(token), note, ...more);
    const lookup = parseLookup(domain, reply);
    return lookup === undefined ? undefined : requireIntact(lookup);
  }

  async diagnose(): Promise<Diagnosis> {
    const findings = [...(await this.#settings())];
    if (this.#isNode)
      findings.push(
        fault(
          'cluster-node',
          'this server',
          'is one node of a Redis Cluster, and the other nodes also store fences: check each node',
        ),
      );
    let readable = true;
    for await (const lookup of this.#all())
      if ('damage' in lookup) {
        readable = false;
        findings.push(fault('damaged', lookup.domain, describeDamage(lookup)));
      }
    return { findings, readable };
  }

  close() {
    this.#connection.close();
    return Promise.resolve();
  }

  async #settings(): Promise<readonly Finding[]> {
    const server = { call: (command: string, args: string[]) => this.#connection.query(command, ...args) };
    const asFault = ({ code, subject, message }: ServerProblem) => fault(code, subject, message);
    try {
      return (await serverProblems(server)).map(asFault);
    } catch (error) {
      if (!(error instanceof ResourceError) || error.code !== 'REFUSED') throw error;
      const unknown = (names: string) => `${error.message}. Check these settings where the server is managed: ${names}`;
      // Managed services hide CONFIG, but INFO shows all except the fsync settings.
      const policy = /^maxmemory_policy:(\S+)/m.exec(this.#info)?.[1];
      const aof = /^aof_enabled:(\d)/m.exec(this.#info)?.[1];
      if (policy === undefined || aof === undefined)
        return [fault('settings-hidden', 'CONFIG', unknown('maxmemory-policy, appendonly, appendfsync, replicas'))];
      return [
        ...(await serverProblems(server, { policy, appendOnly: aof === '1' })).map(asFault),
        note('settings-hidden', 'CONFIG', unknown('appendfsync always, no-appendfsync-on-rewrite no')),
      ];
    }
  }

  /** Yields all fences, sorted by domain. */
  async *#all(): AsyncGenerator<Exclude<FenceLookup, undefined>> {
    // SCAN may return a key more than once.
    const found = new Set<string>();
    let cursor = '0';
    do {
      const reply = await this.#connection.query('SCAN', cursor, 'MATCH', `${PREFIX}{*}`, 'COUNT', String(PAGE));
      const [next, keys] = reply as readonly [unknown, readonly unknown[]];
      for (const key of keys) found.add(String(key).slice(PREFIX.length + 1, -1));
      cursor = String(next);
    } while (cursor !== '0');
    const domains = [...found].sort();
    for (let at = 0; at < domains.length; at += PAGE) {
      const page = await Promise.all(domains.slice(at, at + PAGE).map((domain) => this.#read(domain)));
      yield* page.filter((lookup) => lookup !== undefined);
    }
  }

  async #read(domain: string): Promise<FenceLookup> {
    return parseLookup(domain, await this.#connection.query('EVAL_RO', READ, '1', fenceKey(domain)));
  }
}

function parseLookup(domain: string, reply: unknown): FenceLookup {
  const [first, issuer, incarnation] = (reply as readonly unknown[]).map(String);
  if (first === undefined) return undefined;
  if (issuer === undefined || incarnation === undefined) return { domain, damage: first };
  return { domain, token: BigInt(first), issuer, incarnation, raisedAt: undefined };
}

function requireIntact(lookup: Exclude<FenceLookup, undefined>): StoredFence {
  if ('damage' in lookup) throw new ResourceError('REFUSED', `the fence of ${lookup.domain} ${describeDamage(lookup)}`);
  return lookup;
}

function describeDamage({ domain, damage }: { readonly domain: string; readonly damage: string }): string {
  return (
    `is damaged, in ${fenceKey(domain)}: ${damage}. Find out which client wrote to that key, then call the guard's ` +
    'reset with the most recently granted lease'
  );
}
