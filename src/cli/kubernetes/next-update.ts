/** Chooses the next pod of a StatefulSet to replace, so that an update never takes a second member down. */
import type { Pod, StatefulSet } from './api.js';

/** The pod to evict, or the reason to evict none. */
export type NextUpdate = { readonly evict: Pod } | { readonly wait: string };

/** The reason to evict no pod once an update is complete. */
export const UP_TO_DATE = 'all pods are up to date';

/** Returns the next step. `pods` are in ordinal order, with undefined for one that does not exist. */
export function nextUpdate({ metadata, spec, status }: StatefulSet, pods: readonly (Pod | undefined)[]): NextUpdate {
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
  const last = outdated.at(-1);
  return last === undefined ? { wait: UP_TO_DATE } : { evict: last };
}

/** Whether the pod passes its readiness probe, which only a voting member of a cluster does. */
export function isReady({ status }: Pod): boolean {
  return status.conditions.some((condition) => condition.type === 'Ready' && condition.status === 'True');
}
