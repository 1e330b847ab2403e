/** Finds the calls that need a higher cluster version than the cluster has. */
import type { ForwardableCall } from '../../base/api.js';
import { COOL_DOWN_CONTROL_VERSION, MIN_HOLD_VERSION, SEMAPHORE_CHANGE_VERSION } from '../../base/cluster-version.js';
import type { NodeId } from '../../base/ids.js';
import { nextEntryVersion } from '../revisions/cluster-version.js';
import type { Context } from '../state.js';

/** Returns the reason why the leader cannot serve `call` at the current cluster version, or undefined if it can. */
export function tooNewToServe(context: Context, call: ForwardableCall): string | undefined {
  if (isSemaphoreCall(call) && nextEntryVersion(context) < SEMAPHORE_CHANGE_VERSION) return SEMAPHORES_TOO_NEW;
  if (call.type === 'forceRelease' && call.coolDown && nextEntryVersion(context) < COOL_DOWN_CONTROL_VERSION)
    return needs('ending a cool-down', COOL_DOWN_CONTROL_VERSION);
  const minHold = call.type === 'acquire' && call.minHoldMs !== undefined;
  return minHold && nextEntryVersion(context) < MIN_HOLD_VERSION ? MIN_HOLD_TOO_NEW : undefined;
}

/**
 * Returns the reason why `call` must not be forwarded to `leader`, or undefined. A leader of an older release drops the
 * whole stream at a method that it does not know, which would interrupt other clients' calls.
 */
export function tooNewToForward({ lease, peers }: Context, call: ForwardableCall, leader: NodeId): string | undefined {
  if (!isSemaphoreCall(call)) return undefined;
  const supported = Math.max(lease.clusterVersion, peers.get(leader)?.maxClusterVersion ?? 0);
  return supported < SEMAPHORE_CHANGE_VERSION ? SEMAPHORES_TOO_NEW : undefined;
}

function isSemaphoreCall({ type }: ForwardableCall): boolean {
  return type === 'changeSemaphore' || type === 'listSemaphores';
}

function needs(what: string, version: number): string {
  return `${what} needs cluster version ${version}; fencepost status names the members that hold it back`;
}

const MIN_HOLD_TOO_NEW = needs('min_hold_ms', MIN_HOLD_VERSION);
const SEMAPHORES_TOO_NEW = needs('managing semaphores', SEMAPHORE_CHANGE_VERSION);
