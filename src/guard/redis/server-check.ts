/** Checks whether a server's configuration can lose fences. */
import { errorMessage } from '../../base/error-message.js';
import { GuardError } from '../core/guard-error.js';
import { isClusterClient, type RedisClient } from './client.js';

/**
 * A connection to a single server, not a cluster client. It needs `call` (`ioredis`, `iovalkey`) or `sendCommand`
 * (node-redis).
 */
export type RedisServer =
  | { call(command: string, args: string[]): Promise<unknown> }
  | { sendCommand(args: string[]): Promise<unknown> };

/** A problem with the configuration of a server. */
export interface ServerProblem {
  /** The kind of problem, for scripts. Codes are never renamed or reused. */
  readonly code: 'evicts-fences' | 'not-durable' | 'standby' | 'asynchronous-replication';
  /** The setting, or the server as a whole. */
  readonly subject: string;
  /** The rest of a sentence that starts with `subject`. It states the risk and the remedy. */
  readonly message: string;
}

interface KnownSettings {
  readonly policy: string;
  readonly appendOnly: boolean;
}

/**
 * The structured form of {@link fenceFaults}. `known` replaces `CONFIG GET`, and the fsync settings then go unchecked.
 */
export async function serverProblems(server: RedisServer, known?: KnownSettings): Promise<readonly ServerProblem[]> {
  return [...(await settingProblems(server, known)), ...(await replicationProblems(server))];
}

function send(server: RedisServer, command: string, ...args: string[]): Promise<unknown> {
  return 'call' in server ? server.call(command, args) : server.sendCommand([command, ...args]);
}

async function settingProblems(server: RedisServer, known?: KnownSettings): Promise<ServerProblem[]> {
  const setting = async (name: string): Promise<string> => {
    const reply = await send(server, 'CONFIG', 'GET', name);
    // The reply is a list in RESP2 and a map in RESP3.
    const value = (Array.isArray(reply) ? reply[1] : Object.values(reply as object)[0]) as string | Buffer | undefined;
    if (value === undefined) throw new Error(`this server has no setting ${name}`);
    return value.toString();
  };
  const problems: ServerProblem[] = [];
  const add = (code: ServerProblem['code'], subject: string, message: string): void => {
    problems.push({ code, subject, message });
  };

  const policy = known?.policy ?? (await setting('maxmemory-policy'));
  if (policy.startsWith('allkeys-')) {
    const message = `is ${policy}: fences are evicted when memory runs out. Set it to noeviction`;
    add('evicts-fences', 'maxmemory-policy', message);
  }
  const appendOnly = known?.appendOnly ?? (await setting('appendonly')) === 'yes';
  if (!appendOnly) {
    add('not-durable', 'appendonly', 'is no: a restart rolls fences back to the last snapshot. Set it to yes');
  } else if (known === undefined) {
    const fsync = await setting('appendfsync');
    if (fsync !== 'always') {
      const message = `is ${fsync}: a power failure can roll back recently raised fences. Set it to always`;
      add('not-durable', 'appendfsync', message);
    }
    if ((await setting('no-appendfsync-on-rewrite')) !== 'no') {
      const message = 'is yes: there is no fsync while the append-only file is rewritten. Set it to no';
      add('not-durable', 'no-appendfsync-on-rewrite', message);
    }
  }
  return problems;
}

async function replicationProblems(server: RedisServer): Promise<ServerProblem[]> {
  const replication = String(await send(server, 'INFO', 'replication'));
  const subject = 'this server';
  if (!replication.includes('role:master')) {
    const message = 'is a replica: it may lag and rejects writes. Connect the guard to the primary';
    return [{ code: 'standby', subject, message }];
  }
  if (replication.includes('connected_slaves:0')) return [];
  const message =
    'has replicas: a promoted replica may have older fences. After a failover, each holder must acquire a new ' +
    'lease before it writes again; min-replicas-to-write only makes a loss less likely';
  return [{ code: 'asynchronous-replication', subject, message }];
}

/**
 * Checks whether the server's eviction, persistence or replication settings can lose fences. Returns one message per
 * problem, with the risk and the remedy, or an empty list. On Redis Cluster, check every node.
 *
 * Sends `CONFIG GET` and `INFO`, and throws the server's error if they are forbidden. Managed services often hide their
 * settings; check them at the provider.
 */
export async function fenceFaults(server: RedisServer): Promise<readonly string[]> {
  return (await serverProblems(server)).map(({ subject, message }) => `${subject} ${message}`);
}

interface IoredisCluster {
  ping(): Promise<unknown>;
  nodes(role: 'master'): RedisServer[];
}

interface NodeRedisCluster {
  readonly masters: readonly object[];
  nodeClient(node: object): Promise<RedisServer>;
}

async function primariesOf(client: RedisClient): Promise<RedisServer[]> {
  if (!isClusterClient(client)) return [client as unknown as RedisServer];
  const cluster = client as unknown as IoredisCluster | NodeRedisCluster;
  if ('masters' in cluster) return Promise.all(cluster.masters.map((node) => cluster.nodeClient(node)));
  // The client knows only its seed nodes until it has connected.
  await cluster.ping();
  return cluster.nodes('master');
}

/** The replies of a server, an ACL or a proxy that keeps `CONFIG GET` from the client. */
const HIDDEN = /^(?:ERR|NOPERM)\b|has no setting/;

/** Throws a {@link GuardError} unless every primary shows settings under which it keeps its fences. */
export async function requireSafeSettings(client: RedisClient): Promise<void> {
  const reasonsOf = (server: RedisServer): Promise<string[]> =>
    settingProblems(server).then(
      (problems) => problems.map(({ subject, message }) => `${subject} ${message}`),
      (error: unknown) => {
        if (!HIDDEN.test(errorMessage(error))) throw error;
        return [`It hides maxmemory-policy, appendonly and appendfsync (${errorMessage(error)}). Allow CONFIG GET`];
      },
    );
  const reasons = new Set((await Promise.all((await primariesOf(client)).map(reasonsOf))).flat());
  if (reasons.size === 0) return;
  throw new GuardError(
    'UNSAFE_SETUP',
    `this Redis may lose its fences. ${[...reasons].join('. ')}. If it holds only a cache, give the guard the option cache: true`,
  );
}
