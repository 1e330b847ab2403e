/** Chooses the next pod of a StatefulSet to replace, so that an update never takes a second member down. */
import { canStandIn, type Verdict } from '../../base/verdict.js';
import type { Pod, StatefulSet } from './api.js';

/** The pod to evict, or the reason to evict none. */
export type NextUpdate = { readonly evict: Pod } | { readonly wait: string };

/** The reason to evict no pod once an update is complete. */
export const UP_TO_DATE = 'all pods are up to date';

/**
 * Returns the next step. `pods` are in ordinal order, with undefined for one that does not exist. `askLeader` returns the
 * leader's verdicts by node id, and is called only if a ready pod is to be evicted.
 */
export async function nextUpdate(
  { metadata, spec, status }: StatefulSet,
  pods: readonly (Pod | undefined)[],
  askLeader: (pods: readonly Pod[]) => Promise<ReadonlyMap<string, Verdict>>,
): Promise<NextUpdate> {
  if (spec.updateStrategy.type !== 'OnDelete') return { wait: 'nothing to do: the update strategy is not OnDelete' };
  if (status.observedGeneration < metadata.generation) return { wait: 'waiting for the StatefulSet controller' };
  const present = pods.filter((pod): pod is Pod => pod !== undefined && pod.metadata.deletionTimestamp === undefined);
  const outdated = present.filter((pod) => pod.metadata.labels['controller-revision-hash'] !== status.updateRevision);
  // An unready pod serves nobody, and the update may be what repairs it.
  const broken = outdated.find((pod) => !isReady(pod));
  if (broken !== undefined) return { evict: broken };
  // A pod becomes available only after it has been ready for minReadySeconds.
  if (present.filter(isReady).length < spec.replicas || status.availableReplicas < spec.replicas)
    return { wait: 'waiting until all pods are available' };
  if (outdated.length === 0) return { wait: UP_TO_DATE };
  // A member that fails halfway is ready, but may be unable to replace another.
  const verdicts = await askLeader(present);
  const last = outdated.findLast((pod) => canSpare(pod, present, verdicts));
  if (last !== undefined) return { evict: last };
  const reasons = [...verdicts.values()].map(({ reason }) => reason).filter((reason) => reason !== '');
  return { wait: `waiting until enough members work: ${reasons.join('; ')}` };
}

/** A pod's name is its node id. */
function canSpare(target: Pod, pods: readonly Pod[], verdicts: ReadonlyMap<string, Verdict>): boolean {
  const verdictOn = ({ metadata }: Pod): Verdict | undefined => verdicts.get(metadata.name);
  const others = pods.filter((pod) => pod !== target);
  const working = others.filter((pod) => canStandIn(verdictOn(pod), verdictOn(target)));
  // A cluster of one or two never has a majority without one member, and must still be updated.
  return working.length === others.length || 2 * working.length > pods.length;
}

/** Whether the pod passes its readiness probe, which only a voting member of a cluster does. */
export function isReady({ status }: Pod): boolean {
  return status.conditions.some((condition) => condition.type === 'Ready' && condition.status === 'True');
}
