/** Checks whether a server's configuration can lose fences. */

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

/**
 * The structured form of {@link fenceFaults}. `known` replaces `CONFIG GET`, and the fsync settings then go unchecked.
 */
export async function serverProblems(
  server: RedisServer,
  known?: { readonly policy: string; readonly appendOnly: boolean },
): Promise<readonly ServerProblem[]> {
  const send = (command: string, ...args: string[]): Promise<unknown> =>
    'call' in server ? server.call(command, args) : server.sendCommand([command, ...args]);
  const setting = async (name: string): Promise<string> => {
    const reply = await send('CONFIG', 'GET', name);
    // The reply is a list in RESP2 and a map in RESP3.
    const value = (Array.isArray(reply) ? reply[1] : Object.values(reply as object)[0]) as string | undefined;
    if (value === undefined) throw new Error(`this server has no setting ${name}`);
    return value;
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

  const replication = String(await send('INFO', 'replication'));
  if (!replication.includes('role:master')) {
    add('standby', 'this server', 'is a replica: it may lag and rejects writes. Connect the guard to the primary');
  } else if (!replication.includes('connected_slaves:0')) {
    add(
      'asynchronous-replication',
      'this server',
      'has replicas: a promoted replica may have older fences. After a failover, each holder must acquire a new ' +
        'lease before it writes again; min-replicas-to-write only makes a loss less likely',
    );
  }
  return problems;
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

/** Emits a warning for each setting that can lose fences. A server that hides its settings causes none. */
export async function warnOfSettings(server: RedisServer): Promise<void> {
  for (const { code, subject, message } of await serverProblems(server).catch(() => []))
    if (code === 'evicts-fences' || code === 'not-durable')
      process.emitWarning(`fencepost: Redis's ${subject} ${message}`);
}
