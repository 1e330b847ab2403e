/** Remembers the hosts that nodes have left, because such a host keeps the node's keys and data until it is erased. */
import type { Changes } from '../cert/changes.js';
import { type Deployment, type Node, type OldHost, readDeployment, sshHostOf, writeDeployment } from './deployment.js';
import type { NodeChanges } from './nodes.js';
import type { Target } from './steps/step.js';
import type { Task } from './task.js';

/** What one run does to the old hosts. */
export interface OldHostChanges {
  readonly all: OldHost[];
  /** The hosts that the run's steps erase. */
  readonly toErase: readonly OldHost[];
}

export function planOldHosts(
  before: Deployment | undefined,
  nodes: NodeChanges,
  task: Task | undefined,
): OldHostChanges {
  // Up to 0.8.0, the record had only the hosts that the latest run left.
  const recorded = before?.oldHosts ?? (before?.former ?? []).map(asOldHost);
  const isMistyped = ({ name, peerHost }: OldHost): boolean =>
    nodes.given.includes(name) && nodes.dropped.includes(peerHost);
  const known = recorded.filter((old) => !isMistyped(old));
  const left = task?.type === 'readdress' ? [] : [...nodes.former, ...nodes.earlier, ...nodes.removed].map(asOldHost);
  const added = left.filter((old) => !known.some((other) => isSame(old, other)));
  const all = [...known, ...added].filter(({ host }) => !nodes.all.some((node) => sshHostOf(node) === host));
  const isDue = (old: OldHost): boolean => task?.type === 'destroy' || left.some((other) => isSame(old, other));
  return { all, toErase: all.filter((old) => old.erased !== true && isDue(old)) };
}

/** Notes that `target` has nothing left to erase. The caller commits the change. */
export function recordErased(changes: Changes, target: Target): void {
  const recorded = readDeployment(changes);
  if (recorded?.oldHosts === undefined) return;
  const oldHosts = recorded.oldHosts.map((old) => (isSame(old, target) ? { ...old, erased: true } : old));
  writeDeployment(changes, { ...recorded, oldHosts });
}

/** Whether the directory knows that `target` has nothing left to erase. */
export function isErased(changes: Changes, target: Target): boolean {
  return readDeployment(changes)?.oldHosts?.some((old) => isSame(old, target) && old.erased === true) ?? false;
}

function asOldHost(node: Node): OldHost {
  return { name: node.name, host: sshHostOf(node), peerHost: node.hosts[0] };
}

function isSame(left: Target, right: Target): boolean {
  return left.name === right.name && left.host === right.host;
}
