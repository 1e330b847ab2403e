/** The interface between `fencepost fence` and a resource that stores fences. Each kind of resource implements it. */

/** A fence as read from a resource. */
export interface StoredFence {
  readonly domain: string;
  /** The highest token accepted. */
  readonly token: bigint;
  /** The coordinator's kind and name, such as `fencepost:prod`. Undefined if no writer supplied one. */
  readonly issuer: string | undefined;
  /** The cluster incarnation that granted the token. Undefined if the writer did not supply one. */
  readonly incarnation: string | undefined;
  /** The time of the last raise, in ISO 8601. Undefined if the resource does not record it. */
  readonly raisedAt: string | undefined;
}

/** Writes that `observe` mode allowed and `enforce` mode would have rejected. Only PostgreSQL has these modes. */
export interface Observation {
  /** The table that was written. */
  readonly relation: string;
  /** The kind of write, such as `UPDATE`. */
  readonly operation: string;
  /** The error code that `enforce` mode would have raised. */
  readonly code: string;
  /** Empty if the write had no domain. */
  readonly domain: string;
  readonly role: string;
  readonly application: string;
  readonly count: bigint;
  /** ISO 8601. */
  readonly firstAt: string;
  /** ISO 8601. */
  readonly lastAt: string;
}

/** One result of `fence doctor`. */
export interface Finding {
  /** A stable identifier for scripts. Codes are never renamed or reused. */
  readonly code: string;
  /** The table, role, domain or setting concerned. */
  readonly subject: string;
  /** The problem and its remedy. */
  readonly message: string;
  /** A `fault` affects the exit code. A `note` is informational, such as a limitation that no setup avoids. */
  readonly weight: 'fault' | 'note';
}

/** The fault of an account that has a role with the same fault. */
export interface InheritedFinding {
  /** The subject of the role's finding. */
  readonly role: string;
  readonly finding: Finding;
}

/** The result of checking a resource. */
export interface Diagnosis {
  readonly findings: readonly Finding[];
  /** These count only once the role's finding is accepted. Until then, that finding stands for them. */
  readonly inherited?: readonly InheritedFinding[];
  /** Whether the fences can be read. False if their schema is missing or damaged; a finding gives the reason. */
  readonly readable: boolean;
}

/** An operator's request to set a fence. */
export interface ResetRequest {
  readonly domain: string;
  readonly token: bigint;
  /** The reason, for the resource's reset history. Must not be empty. */
  readonly note: string;
  /** The incarnation to store with the token. Undefined keeps the stored one. */
  readonly incarnation: string | undefined;
}

/** A table that must reject unfenced writes. `value` is its domain, or the column with each row's domain. */
export interface Protection {
  readonly table: string;
  readonly by: 'domain' | 'column';
  readonly value: string;
  /** An update needs a lease only if it changes one of these columns, or the domain column. The default is all. */
  readonly columns?: readonly string[];
  /** The operations that need a lease, of `insert`, `update` and `delete`. The default is all. */
  readonly operations?: readonly string[];
}

/** The protection that a table had. Only PostgreSQL has an observe mode. */
export interface EarlierProtection extends Protection {
  readonly mode?: 'observe';
}

/** What {@link FenceStore.migrate} has found. */
export interface Migrated {
  /** The previous version, or undefined if there was no schema. */
  readonly before: number | undefined;
  /** The protections that the migration has replaced by different ones. */
  readonly replaced?: readonly EarlierProtection[];
  /** Each table whose triggers could not be updated, with the reason. */
  readonly skipped?: readonly string[];
}

/** An operator's request to delete the fences under a prefix that were last raised over `olderThanMs` ago. */
export interface PruneRequest {
  readonly prefix: string;
  readonly olderThanMs: number;
  readonly note: string;
}

/** The result of pruning. */
export interface Pruned {
  /** The number of deleted fences. */
  readonly pruned: number;
  /** The token of the prefix's floor. Undefined if the prefix has never lost a fence. */
  readonly floor: bigint | undefined;
}

/** An operator's request to give the fences under a prefix to another issuer. */
export interface IssuerRequest {
  readonly prefix: string;
  readonly issuer: string;
  readonly note: string;
}

/** An open resource. Every method rejects with a `ResourceError`. */
export interface FenceStore {
  /** The server's product name, version and address, for display. */
  readonly name: string;
  /**
   * Creates or upgrades the schema. Does nothing for resources that need no schema. Then applies
   * {@link ResourceKind.grant} for `grantee`, if one is given, and protects the tables.
   */
  migrate(grantee?: string, protections?: readonly Protection[]): Promise<Migrated>;
  /** Lists all fences, sorted by domain. */
  fences(): AsyncIterable<StoredFence>;
  /** Returns the domain's fence, or undefined if it has none. */
  fence(domain: string): Promise<StoredFence | undefined>;
  /** Returns the observations for one domain, or for all domains if `domain` is undefined. */
  observed(domain: string | undefined): Promise<readonly Observation[]>;
  /**
   * Raises or lowers an existing fence and records the note. Returns the previous fence. If the domain has no fence,
   * changes nothing and returns undefined.
   */
  reset(request: ResetRequest): Promise<StoredFence | undefined>;
  /** Replaces old fences by one floor. It is absent if the resource's guards check no floor. */
  prune?(request: PruneRequest): Promise<Pruned>;
  /** Returns the number of fences and floors that changed. It is absent if the resource cannot change an issuer. */
  allowIssuer?(request: IssuerRequest): Promise<number>;
  diagnose(): Promise<Diagnosis>;
  close(): Promise<void>;
}

/** Options for opening a resource. */
export interface OpenOptions {
  /** The folder from which the driver package is resolved. */
  readonly folder: string;
  /** The timeout for connecting and for each statement. */
  readonly timeoutMs: number;
}

/** The SQL that creates or upgrades the schema for fences. */
export interface Migration {
  readonly version: number;
  readonly sql: string;
}

/** A kind of resource, such as PostgreSQL or Redis. */
export interface ResourceKind {
  /** The URL schemes of its addresses, without the colon. */
  readonly schemes: readonly string[];
  /** The address format, for help and error messages. */
  readonly addressFormat: string;
  /** Returns the SQL that `migrate` applies, or undefined if the resource needs no schema. */
  migration(): Migration | undefined;
  /**
   * Returns the SQL that grants a role what an application needs. Throws a TypeError for an unusable name. It is absent
   * if the resource has no such privileges.
   */
  grant?(role: string): string;
  /** Returns the SQL that protects the tables. It is absent if only the server can tell that SQL. */
  protect?(protections: readonly Protection[]): string;
  /** Validates an address that has one of `schemes`. Returns the problem, or undefined if the address is valid. */
  addressError(address: string): string | undefined;
  /** Connects to the resource. Rejects with a `ResourceError`. */
  open(address: string, options: OpenOptions): Promise<FenceStore>;
}

/** A kind of resource whose fences need a schema. */
export interface SchemaKind extends ResourceKind {
  migration(): Migration;
}
