/** Enforces the access file. The admission layer asks the access control before a call reaches the replica. */
import { createHash } from 'node:crypto';
import type { Call, GetStatusAnswer } from '../../base/api.js';
import { type DenialReason, failure, type Failure, isDenial } from '../../base/errors.js';
import type { Principal } from '../../replica/types.js';
import { type Caller, callerOf, identify, type Identity, type TokenRules } from './identity.js';
import { type Action, mayRead, missingRole, type MissingRole, type Policy, rolesOf } from './policy.js';
import { statusFor } from './status.js';

/** One denied call, for the audit log. It contains no secret. */
export interface Denial {
  readonly reason: DenialReason;
  readonly principal: string;
  /** See {@link Identity.from}. */
  readonly from: string;
  readonly call: Action['type'];
  /** The message that the client gets. */
  readonly why: string;
}

/** The settings of a {@link AccessControl} on a node with an access file. */
export interface AccessControlOptions extends TokenRules {
  /** Called for each denial. It must not throw. */
  readonly denied: (denial: Denial) => void;
}

/** Whether `call` may stay open for long. A new policy ends such a call, and lets the others finish. */
export function isLongPoll(call: Call): boolean {
  return call.type === 'acquire' && call.waitMs > 0;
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

  /** Returns undefined if the current policy allows `action`. Otherwise audits the denial and returns its error. */
  check(identity: Identity, action: Action): Failure | undefined {
    if (this.#options === undefined) return undefined;
    const error = identity.lapse?.() ?? denialOf(this.#options.policy, identity, action);
    if (error === undefined) return undefined;
    const { principal, from } = identity;
    const { reason, message: why } = error;
    if (isDenial(reason)) this.#options.denied({ reason, why, principal: principal.name, from, call: action.type });
    return error;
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
    if (this.#options !== undefined) this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  /** Replaces the policy, and ends the open streams and long polls that it denies. */
  replace(policy: Policy): void {
    this.#options &&= { ...this.#options, policy };
    this.recheck();
  }

  /** Ends the open streams and long polls that are no longer allowed. */
  recheck(): void {
    for (const listener of this.#listeners) listener();
  }
}

function denialOf(policy: Policy, { principal, tokenHash }: Identity, action: Action): Failure | undefined {
  if (!principal.authenticated)
    return failure('UNAUTHENTICATED', 'the call has no bearer token and no client certificate');
  const invalid = tokenHash === undefined ? undefined : tokenProblem(policy, tokenHash, principal);
  if (invalid !== undefined) return failure('UNAUTHENTICATED', `this bearer token of ${principal.name} ${invalid}`);
  const roles = rolesOf(policy, principal.name);
  if (roles === undefined) return failure('PERMISSION_DENIED', `${principal.name} is not in the access file`);
  const missing = missingRole(roles, action);
  return missing && failure('PERMISSION_DENIED', `${principal.name} ${lacks(missing, action)}`);
}

function tokenProblem({ tokens }: Policy, hash: string, { name }: Principal): string | undefined {
  const token = tokens.get(hash);
  if (token?.principal !== name) return 'was removed from the access file';
  if (Date.now() < token.expiresAt) return undefined;
  return `expired at ${new Date(token.expiresAt).toISOString()}; ask an operator for a new one`;
}

function lacks({ role, domain }: MissingRole, { type }: Action): string {
  // Clients open a pipeline and read the domain before their first acquire, so these denials must fit an acquire too.
  if (type === 'pipeline') return 'lacks the holder role';
  if (type === 'get')
    return `lacks the holder role to acquire ${JSON.stringify(domain)}, and the reader role to read it`;
  if (type === 'invalidRequest') return 'has no role for any domain';
  if (domain === undefined) return `lacks the ${role} role, which ${type} needs`;
  const what = type === 'list' || type === 'watch' ? 'every domain with the prefix ' : '';
  return `lacks the ${role} role for ${what}${JSON.stringify(domain)}`;
}
