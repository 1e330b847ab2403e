/** The settings of a node: schemas, defaults, and names in the file, the environment and the flags. */
import { z } from 'zod';
import { parseAddress } from '../../base/address.js';
import { BASELINE_CLUSTER_VERSION, LATEST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import { prefixProblem } from '../../base/domain.js';
import { isNodeId, type NodeId } from '../../base/ids.js';
import {
  DEFAULT_TTL_MS,
  DISK_FLOOR_BYTES,
  ELECTION_MAX_MS,
  ELECTION_MIN_MS,
  HEARTBEAT_MS,
  MAX_LEASES_PER_PRINCIPAL,
  MAX_MEMBERS,
  MAX_PREFIX_QUOTAS,
  MAX_QUEUE,
  MAX_QUOTA,
  MAX_TTL_MS,
  MAX_WAITERS_PER_PRINCIPAL,
  TICK_MS,
} from '../../base/limits.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { LIMIT_RANGES, PREFIX_COUNT_RULE, PREFIX_RULE } from '../../base/shared-limits.js';
import { monitoredDomains } from './monitored-domains.js';
import { NO_HTTP, type NodeConfig } from './types.js';
import type { Kind } from './values.js';

/** One setting. */
export interface Field<T> {
  readonly kind: Kind;
  readonly schema: z.ZodType<T>;
  /** The default value; undefined if the setting is required. */
  readonly fallback: T | undefined;
  /** One line for `--help`, the JSON Schema and docs/operations/configuration.md. */
  readonly about: string;
  /** Whether an empty value is an error instead of "not set", because the default gives up a protection. */
  readonly protective?: true;
  /** A second, clearer name. Output keeps the first, because programs read it. */
  readonly alias?: string;
}

const DAY_MS = 86_400_000;
const CLUSTER = /^[A-Za-z0-9._-]{1,63}$/;
const NAME = '1–63 characters of [A-Za-z0-9._-]';

const integer = (low: number, high: number) => {
  const error = `must be an integer from ${low} to ${high}`;
  return z.int({ error }).min(low, { error }).max(high, { error });
};
const boolean = z.boolean({ error: 'must be true or false' });
const nodeId = z.custom<NodeId>((value) => typeof value === 'string' && isNodeId(value), {
  error: `must be ${NAME}`,
});
const address = z.custom<string>((value) => typeof value === 'string' && parseAddress(value) !== undefined, {
  error: 'must be host:port with a port from 1 to 65535 (put an IPv6 host in brackets)',
});
const optionalAddress = z.custom<string>((value) => value === NO_HTTP || address.safeParse(value).success, {
  error: `must be host:port with a port from 1 to 65535, or ${NO_HTTP}`,
});
const hostName = z.custom<string>((value) => typeof value === 'string' && /^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(value), {
  error: 'must be a host name without scheme or port, such as locks.example.com or *.example.com',
});
const revision = z
  .custom<string>(
    (value) => typeof value === 'string' && /^[1-9]\d{0,15}$/.test(value) && Number.isSafeInteger(Number(value)),
    {
      error: 'must be a revision as a quoted string of digits, at most 9007199254740991',
    },
  )
  .transform((text): Revision => Number(text) as Revision);
const members = z
  .array(
    z.strictObject(
      { nodeId, peerAddress: address },
      { error: 'must be {"nodeId": …, "peerAddress": "host:port"} and nothing else' },
    ),
    {
      error: 'must be a list of {"nodeId": …, "peerAddress": "host:port"}',
    },
  )
  .min(1, { error: 'must list at least this node' })
  .max(MAX_MEMBERS, {
    error: `must list at most ${MAX_MEMBERS} members; more would slow down every grant without adding safety`,
  });
const prefix = z.custom<string>((value) => typeof value === 'string' && prefixProblem(value) === undefined, {
  error: PREFIX_RULE,
});
const prefixQuotas = z
  .array(
    z.strictObject(
      { prefix, leases: integer(0, MAX_QUOTA), waiters: integer(0, MAX_QUOTA) },
      { error: 'must be {"prefix": …, "leases": …, "waiters": …} and nothing else' },
    ),
    { error: 'must be a list of {"prefix": …, "leases": …, "waiters": …}' },
  )
  .max(MAX_PREFIX_QUOTAS, { error: PREFIX_COUNT_RULE });
const limit = (name: keyof typeof LIMIT_RANGES) => integer(LIMIT_RANGES[name].least, LIMIT_RANGES[name].most);
const path = z.string({ error: 'must be a string' }).min(1, { error: 'must not be empty' });
/** A variable that is left empty by mistake must not turn TLS or access control off. */
const optionalFile = (about: string): Field<string> => ({
  kind: 'path',
  schema: path,
  fallback: '',
  about,
  protective: true,
});

/** All settings; `NodeConfig` documents what each does. */
export const FIELDS: { readonly [K in keyof NodeConfig]: Field<NodeConfig[K]> } = {
  cluster: {
    kind: 'text',
    schema: z.string({ error: `must be ${NAME}` }).regex(CLUSTER, { error: `must be ${NAME}` }),
    fallback: undefined,
    about: 'name of the cluster, which must be the same on every node; guards store this name with each fence',
  },
  nodeId: {
    kind: 'text',
    schema: nodeId,
    fallback: undefined,
    about: 'name of this node, which must appear in `members`',
  },
  dataDir: {
    kind: 'path',
    schema: path,
    fallback: undefined,
    about: 'directory in which the node stores its Raft log and its state',
  },
  clientAddress: {
    kind: 'text',
    schema: address,
    fallback: '127.0.0.1:7101',
    about: 'address on which the node listens for gRPC clients',
  },
  peerAddress: {
    kind: 'text',
    schema: address,
    fallback: '127.0.0.1:7201',
    about: 'address on which the node listens for the other nodes',
  },
  httpAddress: {
    alias: 'metricsAddress',
    kind: 'optionalAddress',
    schema: optionalAddress,
    fallback: '127.0.0.1:7301',
    about:
      'address on which the node serves /livez, /readyz and /metrics over plain HTTP; the value `none` disables this port',
  },
  apiAddress: {
    kind: 'optionalAddress',
    schema: optionalAddress,
    fallback: NO_HTTP,
    about:
      'address of the JSON API and the dashboard, which use the same TLS and access rules as gRPC clients; the value `none` disables this port',
  },
  apiHosts: {
    kind: 'hosts',
    schema: z.array(hostName, { error: 'must be a list of host names' }),
    fallback: [],
    about:
      "extra host names that the JSON API accepts in the Host header; IP addresses, localhost and the names in the node's own addresses and certificate are always accepted",
  },
  monitoredDomains: {
    kind: 'texts',
    schema: monitoredDomains,
    fallback: [],
    about: 'domains that get their own metrics and alert thresholds, as `DOMAIN [every=25h] [hold=2h] [vacancy=1m],…`',
  },
  drainMs: {
    kind: 'duration',
    schema: integer(0, 600_000),
    fallback: 0,
    about:
      'how long a stopping node keeps serving while /readyz returns 503, so that load balancers have time to remove it',
  },
  members: {
    kind: 'members',
    schema: members,
    fallback: undefined,
    about:
      'names and peer addresses of all nodes of a new cluster; a node that joins an existing cluster may list only itself',
  },
  bootstrapPermitFile: optionalFile(
    "a file with the ids of the empty data directories that may bootstrap a new cluster; the Helm chart's updater writes it once",
  ),
  formDelayMs: {
    kind: 'duration',
    schema: integer(0, DAY_MS),
    // A member dials a lost peer again after at most 1 s, and gives up a dial after 2 s.
    fallback: 3_000,
    about:
      'how long a node waits to be contacted by an existing cluster before it bootstraps a new cluster; use 0 only in tests',
  },
  floor: {
    kind: 'text',
    schema: revision,
    fallback: ZERO_REVISION,
    about:
      'at bootstrap: the token floor, a number that every token of the new cluster will exceed; on an existing cluster, its only use is to acknowledge the alarm that tokens are ahead of the clock (the alarm gives the value to set)',
    protective: true,
  },
  holdMs: {
    alias: 'grantFreezeMs',
    kind: 'duration',
    schema: integer(0, DAY_MS),
    fallback: 0,
    about:
      'at bootstrap: how long the new cluster grants no lease, so that the leases of the cluster that it replaces can expire',
    protective: true,
  },
  autoRepair: {
    kind: 'boolean',
    schema: boolean,
    fallback: true,
    about:
      'let this node repair itself if its data directory is damaged, empty, rolled back or diverged; a node is replaced only if no node has turned this off',
  },
  maxClusterVersion: {
    kind: 'integer',
    schema: integer(BASELINE_CLUSTER_VERSION, LATEST_CLUSTER_VERSION),
    fallback: LATEST_CLUSTER_VERSION,
    about:
      'highest cluster version that this node allows; to keep a downgrade possible, set it to the current cluster version before you upgrade',
    protective: true,
  },
  clientCertFile: optionalFile('PEM file with the server certificate; enables TLS on the client port'),
  clientKeyFile: optionalFile('PEM file with the private key of clientCertFile'),
  clientCaFile: optionalFile(
    'PEM file with the CAs that sign client certificates; if it is set, clients must present a certificate, and the nodes must use TLS with each other',
  ),
  peerCertFile: optionalFile('PEM file with the certificate that names this node; enables mutual TLS between members'),
  peerKeyFile: optionalFile('PEM file with the private key of peerCertFile'),
  peerCaFile: optionalFile('PEM file with the CAs that sign the certificates of the members'),
  accessFile: optionalFile(
    'YAML or JSON file that gives clients their roles; the node denies every call that the file does not allow',
  ),
  insecure: {
    kind: 'boolean',
    schema: boolean,
    fallback: false,
    about: 'allow listening without TLS or without an access file on addresses that other machines can reach',
  },
  diskFloorBytes: {
    kind: 'size',
    schema: integer(0, Number.MAX_SAFE_INTEGER),
    fallback: DISK_FLOOR_BYTES,
    about:
      'the free-disk limit: with less free space than this, new leases are rejected, while renewals and releases continue',
  },
  historyBytes: {
    kind: 'size',
    schema: integer(0, 2 ** 30),
    fallback: 64 * 2 ** 20,
    about: 'disk space for the history of ended leases; 0 turns the history off on this node',
  },
  memoryQuotaBytes: {
    kind: 'size',
    schema: integer(0, Number.MAX_SAFE_INTEGER),
    fallback: 0,
    about:
      'heap memory that leases and waiters may use, at least 8 MiB; with 0, the node derives the quota from its heap limit',
  },
  tickMs: {
    kind: 'duration',
    schema: integer(1, 1_000),
    fallback: TICK_MS,
    about: "resolution of the node's timers; heartbeatMs and both election timeouts must be multiples of this value",
  },
  heartbeatMs: {
    kind: 'duration',
    schema: integer(1, 60_000),
    fallback: HEARTBEAT_MS,
    about: "time between a leader's heartbeats",
  },
  electionMinMs: {
    kind: 'duration',
    schema: integer(1, 60_000),
    fallback: ELECTION_MIN_MS,
    about: 'minimum election timeout; at least three times heartbeatMs',
  },
  electionMaxMs: {
    kind: 'duration',
    schema: integer(1, 60_000),
    fallback: ELECTION_MAX_MS,
    about: 'maximum election timeout; at least 1.5 times electionMinMs',
  },
  defaultTtlMs: {
    kind: 'duration',
    schema: integer(1, MAX_TTL_MS),
    fallback: DEFAULT_TTL_MS,
    about: 'TTL of a lease whose request gives no TTL; at least three times electionMaxMs',
  },
  queueLimit: {
    kind: 'integer',
    schema: limit('queueLimit'),
    fallback: MAX_QUEUE,
    about: 'at bootstrap: maximum number of waiters for one domain',
  },
  leasesPerPrincipal: {
    kind: 'integer',
    schema: limit('leasesPerPrincipal'),
    fallback: MAX_LEASES_PER_PRINCIPAL,
    about: 'at bootstrap: maximum number of leases and waiters, counted together, that one principal may have',
  },
  waitersPerPrincipal: {
    kind: 'integer',
    schema: limit('waitersPerPrincipal'),
    fallback: MAX_WAITERS_PER_PRINCIPAL,
    about: 'at bootstrap: maximum number of waiters that one principal may have',
  },
  prefixQuotas: {
    kind: 'quotas',
    schema: prefixQuotas,
    fallback: [],
    about:
      'at bootstrap: maximum numbers of leases and of waiters, counted over all domains that start with a given prefix',
  },
  logLevel: {
    kind: 'choice',
    schema: z.enum(['debug', 'info', 'warn', 'error'], { error: 'must be debug, info, warn or error' }),
    fallback: 'info',
    about: 'lowest level to log: debug, info, warn or error; audit lines are always logged',
  },
  auditGrants: {
    kind: 'boolean',
    schema: boolean,
    fallback: false,
    about: 'write an audit line for each grant; expiries, forced releases and changes of limits are always audited',
  },
  auditReleases: {
    kind: 'boolean',
    schema: boolean,
    fallback: false,
    about: 'write an audit line when a holder releases its lease, or withdraws a request that was already granted',
  },
};

/** The names of {@link FIELDS}, in the order of the documentation. */
export const FIELD_NAMES = Object.keys(FIELDS) as readonly (keyof NodeConfig)[];

/** `heartbeatMs` → `heartbeat`. A value under that name needs a unit. A name without a unit stays as it is. */
export function unitlessName(key: string): string {
  return key.replace(/(?:Ms|Bytes)$/, '');
}

/** Every name under which a setting may be given, and that setting. */
export const SPELLINGS: ReadonlyMap<string, keyof NodeConfig> = new Map(
  FIELD_NAMES.flatMap((name) =>
    [name, FIELDS[name].alias ?? name].flatMap((key) => [[unitlessName(key), name] as const, [key, name] as const]),
  ),
);

/** `dataDir` → `FENCEPOST_DATA_DIR`. */
export function environmentName(key: string): string {
  return `FENCEPOST_${key.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
}

/** `dataDir` → `--data-dir`. */
export function flagName(key: string): string {
  return `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}
