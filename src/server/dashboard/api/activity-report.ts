/** The data of the dashboard's charts, which a node serves as JSON. Only the dashboard of the same version reads it. */

/** The median and the 99th percentile in milliseconds, estimated from histogram buckets. */
export interface Percentiles {
  readonly p50: number;
  readonly p99: number;
}

/** The measurements of one interval. A latency is absent if the interval had no observation. */
export interface ActivitySample {
  /** The node's wall clock at the end of the interval, in Unix milliseconds. */
  readonly atUnixMs: number;
  /** The length of the interval. */
  readonly seconds: number;
  /** The leases of the whole cluster, counted when this node applied the change. A loss is an expiry or a forced release. */
  readonly changes: Readonly<Record<'granted' | 'released' | 'lost', number>>;
  /** The calls of this node's own clients. Release includes Withdraw, and `failed` counts the errors among them all. */
  readonly calls: Readonly<Record<'acquire' | 'renew' | 'release' | 'failed', number>>;
  /** The latency of those calls, without acquires that may wait in a queue. */
  readonly call: Percentiles | undefined;
  /** The time that this node took to sync a log write. */
  readonly sync: Percentiles | undefined;
  /** The time from proposal to apply. Only a leader measures it. */
  readonly commit: Percentiles | undefined;
}

/** A node's recent activity. */
export interface Activity {
  /** The node's wall clock, in Unix milliseconds. */
  readonly nowUnixMs: number;
  /** The number of leases in the node's applied state. */
  readonly leases: number;
  /** The number of waiters in the node's applied state. */
  readonly waiters: number;
  /** The samples of about five minutes, oldest first. */
  readonly samples: readonly ActivitySample[];
}
