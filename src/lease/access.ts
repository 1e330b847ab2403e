/** Applies the command that sets the cluster's access rules. The state machine stores them, and never reads them. */
import { violation } from '../base/assert.js';
import { ACCESS_RULES_VERSION } from '../base/cluster-version.js';
import type { CommandOf } from './commands.js';
import type { State } from './state.js';

/** The number of earlier rules that are recognised when an outdated file has them. */
const MAX_REPLACED = 256;

/** Replaces or removes the rules. If they are those in force, only their sources change. */
export function adoptAccess(state: State, { rules, sources }: CommandOf<'adoptAccess'>): void {
  if (state.clusterVersion < ACCESS_RULES_VERSION)
    throw violation`access rules at cluster version ${state.clusterVersion}`;
  const { access: before } = state;
  if (rules === undefined) state.access = undefined;
  else if (before?.rules.digest === rules.digest) state.access = { ...before, sources };
  else {
    const earlier = before === undefined ? [] : [...before.replaced, before.rules.digest];
    const replaced = earlier.filter((digest) => digest !== rules.digest).slice(-MAX_REPLACED);
    state.access = { rules, since: state.revision, sources, replaced };
  }
}
