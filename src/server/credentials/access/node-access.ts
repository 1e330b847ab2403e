/** The access control of a node. It enforces the cluster's rules, or the node's own file while the cluster has none. */
import type { Registry } from '@prometheus-io/client';
import type { AccessRules } from '../../../base/generated/internal.js';
import { keepPolling } from '../../config/polled-files.js';
import type { NodeConfig } from '../../config/types.js';
import type { Log } from '../../log/log.js';
import { scraped } from '../../log/scraped.js';
import { type Issuer, issuerCredential, type Policy } from '../../../core/replica/access/policy.js';
import { AccessControl } from '../../api/access/access-control.js';
import { expiryWarnings } from '../../api/access/status.js';
import { Issuers } from '../jwt/issuers.js';
import { AccessFile } from './access-file.js';
import { DenialLog } from './denial-log.js';

/** A timer for the moment of an expiry would miss a step of the wall clock, and a poll can hang on its volume. */
const EXPIRY_CHECK_MS = 500;

/** The replica, as the access control needs it. */
export interface AccessReplica {
  /** Whether a leader has recently confirmed this node's rules. */
  isCurrent(): boolean;
  /** Whether they are also not about to change. */
  isFinal(): boolean;
  /** Offers the new contents of the access file to the cluster. */
  offer(rules: AccessRules): void;
}

/** Connects the access file, the identity providers and the cluster's rules to the checks of calls. */
export class NodeAccess {
  readonly control = new AccessControl();
  readonly denials: DenialLog;
  readonly issuers: Issuers;
  readonly file: AccessFile | undefined;
  readonly #encrypted: boolean;
  readonly #log: Log;
  #replica: AccessReplica | undefined;
  #clusterPolicy: Policy | undefined;
  /** The warnings at the last check of the expiries. They have been logged. */
  #expiries = new Set<string>();

  /** Reads the access file, if `config` names one. @throws `UsageError` that lists the problems of the file. */
  constructor(config: NodeConfig, log: Log) {
    this.#log = log;
    this.#encrypted = config.clientCertFile !== '';
    this.denials = new DenialLog(log);
    this.issuers = new Issuers(log, () => {
      this.control.recheck();
    });
    const fileChanged = (): void => {
      if (this.file !== undefined) this.#replica?.offer(this.file.rules);
      this.#enforce();
    };
    this.file = config.accessFile === '' ? undefined : new AccessFile(config, log, fileChanged);
    this.#enforce();
  }

  get #policy(): Policy | undefined {
    return this.#clusterPolicy ?? this.file?.policy;
  }

  /** The earliest expiry among the listed tokens, in Unix milliseconds, or Infinity. */
  get firstExpiry(): number {
    const tokens = [...(this.#policy?.tokens.values() ?? [])];
    return tokens.reduce((first, { expiresAt }) => Math.min(first, expiresAt), Infinity);
  }

  /** Connects the replica once it has started. Until then, no denial is final. */
  attach(replica: AccessReplica): void {
    this.#replica = replica;
    // The file may have changed while the node was down, so it counts as new.
    if (this.file !== undefined) replica.offer(this.file.rules);
  }

  /** Enforces the cluster's rules. Undefined means that the cluster has none. */
  follow(policy: Policy | undefined): void {
    this.#clusterPolicy = policy;
    this.#enforce();
  }

  /** Logs each token that is about to expire or has expired once, and ends the streams of the expired ones. */
  checkExpiries(): void {
    const current = new Set(this.#policy && expiryWarnings(this.#policy));
    const added = [...current].filter((warning) => !this.#expiries.has(warning));
    this.#expiries = current;
    for (const warning of added) this.#log.warn(warning);
    if (added.length > 0) this.control.recheck();
  }

  /** Registers the metrics and starts reloading the file. Returns a function that stops the reloading. */
  start(registry: Registry): () => void {
    addMetrics(registry, this);
    const failed = (error: unknown): void => {
      this.#log.error('the access file could not be checked', { error: String(error) });
    };
    const stopPolling = this.file && keepPolling(this.file, failed);
    const expiries = setInterval(() => {
      this.checkExpiries();
      this.issuers.tick();
    }, EXPIRY_CHECK_MS).unref();
    return () => {
      clearInterval(expiries);
      stopPolling?.();
      this.denials.endInterval();
    };
  }

  #enforce(): void {
    const policy = this.#policy;
    // The denials that this change causes get their own lines, even if the same clients were denied a moment ago.
    this.denials.endInterval();
    this.issuers.trust(policy?.issuers.map((issuer) => this.#withOwnKeys(issuer)) ?? []);
    this.control.replace(
      policy && {
        policy,
        jwts: this.issuers,
        encrypted: this.#encrypted,
        // A node without a replica has no data, and its own error says what it waits for.
        isCurrent: () => this.#replica?.isCurrent() ?? true,
        isFinal: () => this.#replica?.isFinal() ?? false,
        denied: (denial) => {
          this.denials.add(denial);
        },
      },
    );
    this.checkExpiries();
  }

  /** Each node may have its own way to an issuer's keys. The cluster's rules have that of some member. */
  #withOwnKeys(issuer: Issuer): Issuer {
    return this.file?.policy.issuers.find((own) => issuerCredential(own) === issuerCredential(issuer)) ?? issuer;
  }
}

function addMetrics(registry: Registry, access: NodeAccess): void {
  const { gauge, counterBy } = scraped(registry);
  counterBy(
    'reason',
    'fencepost_access_denials_total',
    'Calls, pipeline operations and streams that this node denied or ended because the access rules do not allow them.',
    () => Object.entries(access.denials.totals),
  );
  gauge(
    'fencepost_bearer_token_expiry_timestamp_seconds',
    'Unix time of the earliest expiry among the bearer tokens in the access file; +Inf if no bearer token expires.',
    () => access.firstExpiry / 1_000,
  );
  gauge(
    'fencepost_issuers_failing',
    'Number of identity providers whose signing keys this node cannot read. The node keeps using the keys that it read last.',
    () => access.issuers.failing,
  );
  gauge(
    'fencepost_access_reload_failing',
    '1 while the access file is invalid. The node keeps using the last valid contents.',
    () => Number(access.file?.reloadFailing ?? false),
  );
}
