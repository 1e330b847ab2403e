/**
 * Records how far a task has come, so that its command continues when it is repeated. The record belongs to the latest run,
 * so any other run ends it.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { ownVersion } from '../../../server/node/version.js';
import type { Changes } from '../../cert/changes.js';
import { type Deployment, type Progress, readDeployment, writeDeployment } from '../deployment.js';
import type { Action } from '../steps/step.js';

/** Stores the progress together with all other pending changes. Undefined marks the task as finished. */
export function saveProgress(changes: Changes, progress: Progress | undefined): void {
  const recorded = readDeployment(changes);
  assert(recorded?.latest !== undefined, 'a run is recorded before its first step');
  writeDeployment(changes, { ...recorded, latest: { ...recorded.latest, progress } });
  changes.commit();
}

/** Changes with the release, and with an edit that the hosts of the finished steps would otherwise miss. */
export function fingerprintOf(changes: Changes, { nodes }: Deployment, actions: readonly Action[]): string {
  const editable = nodes.flatMap(({ name }) =>
    ['node.yaml', 'access.yaml', 'fencepost.service'].map((file) => changes.read(`${name}/${file}`)),
  );
  return createHash('sha256')
    .update(JSON.stringify([ownVersion(), actions, editable]))
    .digest('hex')
    .slice(0, 16);
}
