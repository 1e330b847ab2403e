/** The settings of a node. `load.ts` reads them, and `fields.ts` has their schemas. */
import type { NodeId } from '../../base/ids.js';
import type { Revision } from '../../base/revision.js';
import type { PrefixQuota } from '../../base/shared-limits.js';
import type { LogLevel } from '../log/log.js';

/** The `httpAddress` or `apiAddress` of a node without that port. */
export const NO_HTTP = 'none';

/** An entry of the `members` setting. */
export interface MemberConfig {
  readonly nodeId: NodeId;
  /** The `host:port` that the other members dial. The host is resolved on every connection. */
  readonly peerAddress: string;
}

/** The validated, deep-frozen configuration of `fencepost start`. */
export interface NodeConfig {
  /** Name of the cluster, 1–63 characters of `[A-Za-z0-9._-]`. Guards store it with their fences. Required. */
  readonly cluster: string;
  /** Name of this node, one of `members`. Required. */
  readonly nodeId: NodeId;
  /** Absolute path of the data directory. A relative setting is resolved against the working directory. Required. */
  readonly dataDir: string;
  /** Listen address (`host:port`) for clients. Default 127.0.0.1:7101. */
  readonly clientAddress: string;
  /** Listen address (`host:port`) for the other members. Default 127.0.0.1:7201. */
  readonly peerAddress: string;
  /** `host:port` of `/livez`, `/readyz` and `/metrics`, in plain HTTP, or {@link NO_HTTP}. Default 127.0.0.1:7301. */
  readonly httpAddress: string;
  /** `host:port` of the JSON API and the dashboard, with the TLS of the client port. Default {@link NO_HTTP}, off. */
  readonly apiAddress: string;
  /** Further host names under which the API port is called, in lower case. `*.name` matches subdomains. Default none. */
  readonly apiHosts: readonly string[];
  /** Up to 100 domains with their own metrics and alert limits, such as `jobs/nightly every=25h`. Default none. */
  readonly monitoredDomains: readonly string[];
  /** Milliseconds that a stopping node keeps serving while it reports not ready, 0–600 000. Default 0. */
  readonly drainMs: number;
  /**
   * All initial members, including this node. The list must be the same on each of them. A node that is added later
   * may list only itself, because the cluster contacts it. Required.
   */
  readonly members: readonly MemberConfig[];
  /** A file with the ids of the empty data directories that may bootstrap. It need not exist. Default '', none. */
  readonly bootstrapPermitFile: string;
  /** How long an empty node listens for a running cluster before a bootstrap. From 0 to one day. Default 3 000. */
  readonly formDelayMs: number;
  /** At bootstrap: all tokens will be higher than this revision. A string in JSON. Default 0, no floor. */
  readonly floor: Revision;
  /** At bootstrap: the length of the grant freeze in milliseconds, 0–86 400 000. Default 0. */
  readonly holdMs: number;
  /** Whether the node repairs a damaged or empty data directory without an operator. Default false. */
  readonly autoRepair: boolean;
  /** The cluster version does not rise above this while this node is a member. Default: the latest version. */
  readonly maxClusterVersion: number;
  /** PEM file with the server certificate. Enables TLS on the client port. Default '', none. */
  readonly clientCertFile: string;
  /** PEM file with the private key of clientCertFile. Default '', none. */
  readonly clientKeyFile: string;
  /** PEM file with the CAs of clients. Makes client certificates mandatory, and needs peer TLS. Default '', none. */
  readonly clientCaFile: string;
  /** PEM file with the certificate that names this node. Enables mutual TLS between members. Default '', none. */
  readonly peerCertFile: string;
  /** PEM file with the private key of peerCertFile. Default '', none. */
  readonly peerKeyFile: string;
  /** PEM file with the CAs of the members. Default '', none. */
  readonly peerCaFile: string;
  /** The file with the roles of clients, reloaded when it changes. Default '', none: every client may do anything. */
  readonly accessFile: string;
  /** Allows listening without TLS or without an access file on addresses that other machines can reach. Default false. */
  readonly insecure: boolean;
  /** Bytes that must be free for new leases to be granted. Default 536 870 912 (512 MiB). */
  readonly diskFloorBytes: number;
  /** Bytes of disk for the history of leases, up to 1 GiB. 0 turns it off. Default 67 108 864 (64 MiB). */
  readonly historyBytes: number;
  /** Bytes of heap for leases and waiters, raised to at least 8 MiB. The default, 0, derives it from the heap limit. */
  readonly memoryQuotaBytes: number;
  /** Milliseconds between ticks, 1–1 000. The heartbeat and election times must be multiples of it. Default 10. */
  readonly tickMs: number;
  /** Milliseconds between a leader's heartbeats. Default 100. */
  readonly heartbeatMs: number;
  /** Minimum election timeout in milliseconds, at least three heartbeats. Default 500. */
  readonly electionMinMs: number;
  /** Maximum election timeout in milliseconds; at least 1.5 times the minimum, to avoid split votes. Default 1 000. */
  readonly electionMaxMs: number;
  /**
   * TTL in milliseconds of a lease that is requested without one. Like every TTL, it ranges from three times
   * `electionMaxMs` to one day. Default 15 000.
   */
  readonly defaultTtlMs: number;
  /**
   * At bootstrap: maximum number of waiters for one domain, 0–1 000 000 000. Default 1 000.
   *
   * This limit and the next three are replicated state. After bootstrap only `fencepost limits set` changes them, and a
   * node warns if its settings differ from the cluster's limits.
   */
  readonly queueLimit: number;
  /** At bootstrap: maximum number of leases plus waiters of one principal, 1–1 000 000 000. Default 1 000 000. */
  readonly leasesPerPrincipal: number;
  /** At bootstrap: maximum number of waiters of one principal, 0–1 000 000 000. Default 100 000. */
  readonly waitersPerPrincipal: number;
  /** At bootstrap: up to 100 quotas by domain prefix, shared by all principals, each 0–1 000 000 000. Default none. */
  readonly prefixQuotas: readonly PrefixQuota[];
  /** Lowest level to log. Audit lines are always logged. Default info. */
  readonly logLevel: LogLevel;
  /** Whether this node, while it leads, writes an audit line for each grant. Default false. */
  readonly auditGrants: boolean;
  /** Whether this node, while it leads, writes an audit line for each release and withdrawal. Default false. */
  readonly auditReleases: boolean;
}

/** The settings, and what the command line allows this one start. */
export interface StartConfig extends NodeConfig {
  /** Whether `--form` lets a node without data bootstrap. It is no setting, because a setting would outlive the data. */
  readonly form: boolean;
}
