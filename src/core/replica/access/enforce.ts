/**
 * The leader checks every call against the access rules. The node that accepted the call has checked it already, but it
 * may have missed a revocation. The leader trusts that node to name the principal and its credential.
 */
import { failure, type Failure, isDenial } from '../../../base/errors.js';
import type { AccessRules } from '../../../base/generated/internal.js';
import { complete } from '../leader/respond.js';
import { type LeaderRequest, openRequests } from '../leader/state.js';
import { type Context, failed, log } from '../state.js';
import { denialOf, isLongPoll } from './denial.js';
import { enforcedRules, rulesFrom } from './state.js';

/** Enforces the rules of the applied state, if they have changed. */
export function followClusterRules(context: Context): void {
  const { access } = context;
  const rules = context.lease.access?.rules;
  if (rules?.digest === access.cluster?.stored.digest) return;
  access.cluster = rules && rulesFrom(rules);
  access.isEdited = false;
  log(context, 'audit', "the cluster's access rules changed", { digest: rules?.digest ?? 'none' });
  context.out.push({ type: 'accessRules', policy: access.cluster?.policy });
  endDeniedPolls(context);
}

/** Records the new contents of this node's access file. They are enforced only while the cluster has no rules. */
export function replaceAccessFile(context: Context, rules: AccessRules): void {
  context.access.isEdited ||= rules.digest !== context.access.file?.stored.digest;
  context.access.file = rulesFrom(rules);
  context.access.fileChangedAt = context.time.nowMs;
  if (context.leadership !== undefined) context.leadership.access.hasNews = true;
  if (context.access.cluster === undefined) endDeniedPolls(context);
}

/** Fails a request that the rules deny, and returns whether it did. */
export function rejectIfDenied(context: Context, request: LeaderRequest): boolean {
  const policy = enforcedRules(context.access)?.policy;
  if (policy === undefined) return false;
  const { principal, call, origin } = request;
  const node = origin.type === 'peer' ? origin.node : context.options.self.node;
  const denial = principal.authenticated
    ? denialOf(policy, principal, call, context.time.unixMs)
    : unidentified(context, node);
  if (denial === undefined) return false;
  const { reason, message: why } = denial;
  if (isDenial(reason)) {
    const denied = { reason, why, principal: principal.name, from: `node:${node}`, call: call.type };
    context.out.push({ type: 'denied', denial: denied });
  }
  // The client may have a newer bearer token, which it presents only when the node itself denies the old one.
  const hasLapsed = reason === 'UNAUTHENTICATED' && principal.credential !== undefined;
  const error = hasLapsed
    ? failure('NODE_BEHIND', `the leader has other access rules than node ${node}: ${why}`)
    : denial;
  // An earlier poll may have queued the request, so no error may claim that the call had no effect.
  complete(context, request, failed(isLongPoll(call) ? { ...error, outcome: 'unknown' } : error));
  return true;
}

/** A node without rules ignores bearer tokens, so the client may have a valid one. */
function unidentified({ access }: Context, node: string): Failure {
  return access.cluster === undefined
    ? failure('UNAUTHENTICATED', `the leader has an access file, and node ${node} has none to identify clients`)
    : failure('NODE_BEHIND', `node ${node} has not yet received the cluster's access rules; call another node`);
}

/** The node that accepted a long poll ends it too, but only once that node has the new rules. */
function endDeniedPolls(context: Context): void {
  if (context.leadership === undefined) return;
  for (const request of openRequests(context.leadership))
    if (request.origin.type === 'peer' && isLongPoll(request.call)) rejectIfDenied(context, request);
}
