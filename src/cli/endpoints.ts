import type { Freshness } from '../base/api.js';
import { DEFAULT_ENDPOINTS, ENDPOINT_FORM, ENDPOINTS_VARIABLE, parseEndpoints } from '../base/endpoints.js';
import { readVariable } from '../client/environment.js';
import type { BearerOptions } from '../client/rpc/bearer-source.js';
import type { TlsOptions } from '../client/rpc/tls-files.js';
import { BEARER_OPTION, readBearer } from './bearer-options.js';
import type { Cluster } from './cluster.js';
import type { OptionSpec } from './command.js';
import type { Input } from './input.js';
import type { Io } from './io.js';
import { readTls, TLS_OPTIONS } from './tls-options.js';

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
  { flag: 'timeout-ms', value: 'MS', about: `give up on a call after this long (default ${DEFAULT_TIMEOUT_MS})` },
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
  const text = flag ?? readVariable(io.environment, ENDPOINTS_VARIABLE) ?? DEFAULT_ENDPOINTS.join(',');
  const { addresses: endpoints, invalid, secure } = parseEndpoints(text);
  const origin = flag === undefined ? ENDPOINTS_VARIABLE : '--endpoints';
  for (const item of endpoints.length + invalid.length === 0 ? [text] : invalid)
    input.addProblem(`${origin}: ${JSON.stringify(item)} must be ${ENDPOINT_FORM}`);
  const timeoutMs = input.integer('timeout-ms', 1, MAX_TIMEOUT_MS) ?? DEFAULT_TIMEOUT_MS;
  const tls = readTls(input, io) ?? (secure ? {} : undefined);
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
