/** The commands that change the cluster version and move the revision forward. No clock is read here. */
import { violation } from '../../base/assert.js';
import { ADVANCE_VERSION } from '../../base/cluster-version.js';
import type { CommandOf } from './commands.js';
import type { State } from './state.js';

/** Raises the cluster version. It never falls. */
export function raiseVersion(state: State, { version }: CommandOf<'raiseVersion'>): void {
  state.clusterVersion = Math.max(state.clusterVersion, version);
}

/** Gives this entry the revision `to`, unless it already has a higher one. Later entries count on from there. */
export function advance(state: State, { to }: CommandOf<'advance'>): void {
  if (state.clusterVersion < ADVANCE_VERSION) throw violation`an Advance at cluster version ${state.clusterVersion}`;
  if (to <= state.revision) return;
  state.skipped += to - state.revision;
  state.revision = to;
}
