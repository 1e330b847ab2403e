/** Enforces the access rules. The admission layer asks the access control before a call reaches the replica. */
import { createHash } from 'node:crypto';
import type { GetStatusAnswer } from '../../../base/api.js';
import { failure, type Failure, isDenial } from '../../../base/errors.js';
import { denialOf } from '../../../core/replica/access/denial.js';
import { type Action, mayRead, rolesOf } from '../../../core/replica/access/policy.js';
import type { Denial } from '../../../core/replica/types.js';
import { type Caller, callerOf, identify, type Identity, type TokenRules } from './identity.js';
import { statusFor } from './status.js';

const UNCONFIRMED = 'no leader has recently confirmed the access rules of this node, so it serves only its status';
const PROVISIONAL = 'the access rules of this node are unconfirmed or about to change, and deny the call for now';

const SERVED_LOCALLY: ReadonlySet<Action['type']> = new Set(['watch', 'getHistory', 'getStateHash', 'saveSnapshot']);

/** The settings of a {@link AccessControl} on a node with access rules. */
export interface AccessControlOptions extends TokenRules {
  /** Called for each denial. It must not throw. */
  readonly denied: (denial: Denial) => void;
  /** Whether `policy` is known to be the cluster's. */
  readonly isCurrent: () => boolean;
  /** Whether a denial is final. Otherwise the client is told to try again. */
  readonly isFinal: () => boolean;
}

/** Decides who may do what on one node. */
export class AccessControl {
  #options: AccessControlOptions | undefined;
  readonly #listeners = new Set<() => void>();

  /** Without `options` the access control allows everything and ignores bearer tokens. */
  constructor(options?: AccessControlOptions) {
    this.#options = options;
  }

  /** Returns the identity of `caller`. Bad credentials yield an identity that fails every {@link check}. */
  identify(caller: Caller): Identity | Promise<Identity> {
    if (this.#options === undefined) return { principal: callerOf(caller), from: '' };
    return identify(caller, this.#options);
  }

  /**
   * Returns undefined if the current policy allows `action`. Otherwise audits the denial and returns its error. A node
   * that may have missed a change of the rules serves no data by itself, and denies no credential for good.
   */
  check(identity: Identity, action: Action): Failure | undefined {
    if (this.#options === undefined) return undefined;
    const { policy, denied, isCurrent, isFinal } = this.#options;
    const { principal, from, lapse } = identity;
    const error = lapse?.() ?? denialOf(policy, principal, action, Date.now());
    if (error === undefined) {
      if (!bypassesLeader(action) || isCurrent()) return undefined;
      return failure('NO_LEADER', `${UNCONFIRMED}; call another node`);
    }
    const { reason, message: why } = error;
    if (!isDenial(reason)) return error;
    denied({ reason, why, principal: principal.name, from, call: action.type });
    const hasCredentials = principal.authenticated || lapse !== undefined;
    return hasCredentials && !isFinal() ? failure('NO_LEADER', `${PROVISIONAL}: ${why}`) : error;
  }

  /** Whether the current policy lets an admitted caller see `domain`. No denial is audited. */
  mayRead({ principal }: Identity, domain: string): boolean {
    if (this.#options === undefined) return true;
    const roles = rolesOf(this.#options.policy, principal.name);
    return roles !== undefined && mayRead(roles, domain);
  }

  /** Returns a name for a lifeline's route that only principals with the same holder role share. */
  routeFor({ principal }: Identity, route: string): string {
    const roles = this.#options && rolesOf(this.#options.policy, principal.name);
    if (roles === undefined) return route;
    const prefixes = roles.operator ? [''] : roles.holder.toSorted();
    return createHash('sha256')
      .update(JSON.stringify([route, prefixes]))
      .digest('hex');
  }

  /** Returns `status` as `identity` may see it. */
  statusFor({ principal }: Identity, status: GetStatusAnswer): GetStatusAnswer {
    return this.#options === undefined ? status : statusFor(this.#options.policy, principal.name, status);
  }

  /** Calls `listener` after each change of the policy, and each expiry. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Replaces the settings, and ends the open streams and long polls that the new policy denies. */
  replace(options: AccessControlOptions | undefined): void {
    this.#options = options;
    this.recheck();
  }

  /** Ends the open streams and long polls that are no longer allowed. */
  recheck(): void {
    for (const listener of this.#listeners) listener();
  }
}

/** Whether a node serves `action` from its own data. The status is left out, because operators need it in an outage. */
function bypassesLeader(action: Action): boolean {
  return 'freshness' in action ? action.freshness === 'local' : SERVED_LOCALLY.has(action.type);
}
