import { parseAddress } from '../base/address.js';
import type { Freshness } from '../base/api.js';
import type { BearerOptions } from '../client/rpc/bearer-source.js';
import type { TlsOptions } from '../client/rpc/tls-files.js';
import { BEARER_OPTION, readBearer } from './bearer-options.js';
import type { Cluster } from './cluster.js';
import type { OptionSpec } from './command.js';
import type { Input } from './input.js';
import type { Io } from './io.js';
import { readTls, TLS_OPTIONS } from './tls-options.js';

/** The client addresses of the nodes that `npm start` and `fencepost dev` run. */
export const DEFAULT_ENDPOINTS: readonly string[] = ['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103'];

/** The environment variable that is used if `--endpoints` is not given. */
export const ENDPOINTS_VARIABLE = 'FENCEPOST_ENDPOINTS';

const DEFAULT_TIMEOUT_MS = 10_000;
const MAX_TIMEOUT_MS = 3_600_000;

/** The flag for machine-readable output. */
export const JSON_OPTION: OptionSpec = { flag: 'json', about: 'print the result as JSON, with tokens as strings' };

/** The options of every command that talks to a cluster. */
export const CLUSTER_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'endpoints',
    value: 'HOST:PORT,…',
    about: `client addresses of the nodes (default ${ENDPOINTS_VARIABLE}, else ${DEFAULT_ENDPOINTS.join(',')})`,
  },
  { flag: 'timeout-ms', value: 'MS', about: `give up after this long (default ${DEFAULT_TIMEOUT_MS})` },
  ...TLS_OPTIONS,
  BEARER_OPTION,
  JSON_OPTION,
];

/** The settings for connecting to a cluster. */
export interface ConnectionSettings {
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly tls: TlsOptions | undefined;
  readonly bearer: BearerOptions;
}

/** Reads {@link CLUSTER_OPTIONS}. Call `input.finish` before passing the result to {@link withCluster}. */
export function readEndpoints(input: Input, io: Io): ConnectionSettings {
  const flag = input.text('endpoints');
  const variable = io.environment[ENDPOINTS_VARIABLE];
  const text = flag ?? variable;
  const endpoints = text === undefined ? DEFAULT_ENDPOINTS : [...new Set(text.split(',').map((part) => part.trim()))];
  const origin = flag === undefined ? ENDPOINTS_VARIABLE : '--endpoints';
  for (const endpoint of endpoints)
    if (parseAddress(endpoint) === undefined)
      input.addProblem(
        `${origin} must be HOST:PORT,… with ports from 1 to 65535; ${JSON.stringify(endpoint)} is not one`,
      );
  const timeoutMs = input.integer('timeout-ms', 1, MAX_TIMEOUT_MS) ?? DEFAULT_TIMEOUT_MS;
  const tls = readTls(input, io);
  return { endpoints, timeoutMs, tls, bearer: readBearer(input, io, tls === undefined ? endpoints : []) };
}

/** Calls `use` with a connection to the cluster, and always closes the connection. */
export async function withCluster<T>(
  io: Io,
  connection: ConnectionSettings,
  use: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const cluster = await io.connect(connection.endpoints, connection.timeoutMs, connection.tls, connection.bearer);
  try {
    return await use(cluster);
  } finally {
    cluster.close();
  }
}

/** The flag that lets a read skip the leader. */
export const LOCAL_OPTION: OptionSpec = {
  flag: 'local',
  about: "read the responding node's local state; needs no leader, but may be stale",
};

/** Reads {@link LOCAL_OPTION}. */
export function readFreshness(input: Input): Freshness {
  return input.has('local') ? 'local' : 'linearizable';
}
