/** Applies the command that sets the cluster's access rules. The state machine stores them, and never reads them. */
import { violation } from '../../base/assert.js';
import { ACCESS_RULES_VERSION } from '../../base/cluster-version.js';
import type { CommandOf } from './commands.js';
import type { State } from './state.js';

/** Replaces or removes the rules. If they are those in force, only their sources change. */
export function adoptAccess(state: State, { rules, sources }: CommandOf<'adoptAccess'>): void {
  if (state.clusterVersion < ACCESS_RULES_VERSION)
    throw violation`access rules at cluster version ${state.clusterVersion}`;
  const { access: before } = state;
  if (rules === undefined) state.access = undefined;
  else if (before?.rules.digest === rules.digest) state.access = { ...before, sources };
  else state.access = { rules, since: state.revision, sources };
}
