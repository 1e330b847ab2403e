/** Chooses the next pod of a StatefulSet to replace, so that an update never takes a second member down. */
import { canStandIn } from '../../base/verdict.js';
import { lacksNewEvidence } from '../cluster/can-stop.js';
import type { Pod, StatefulSet } from './api.js';
import type { DatedVerdict } from './verdicts.js';

/** The pod to evict, or the reason to evict none. With `awaitsEvidence`, all else already allows an eviction. */
export type NextUpdate = { readonly evict: Pod } | { readonly wait: string; readonly awaitsEvidence?: true };

/** The reason to evict no pod once an update is complete. */
export const UP_TO_DATE = 'all pods are up to date';

/**
 * Returns the next step. `pods` are in ordinal order, with undefined for one that does not exist. `askLeader` returns the
 * leader's verdicts by node id, and is called only if a ready pod is to be evicted. `waitedMs` is the time for which the
 * steps before this one have awaited evidence without a break.
 */
export async function nextUpdate(
  { metadata, spec, status }: StatefulSet,
  pods: readonly (Pod | undefined)[],
  askLeader: (pods: readonly Pod[]) => Promise<ReadonlyMap<string, DatedVerdict>>,
  waitedMs: number,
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
  // A pod's name is its node id.
  const verdictOn = ({ metadata }: Pod): DatedVerdict | undefined => verdicts.get(metadata.name);
  const standInsFor = (target: Pod): Pod[] => {
    const able = present.filter((pod) => pod !== target && canStandIn(verdictOn(pod), verdictOn(target)));
    if (verdictOn(target)?.leads !== true) return able;
    // The next leader can count only on the members that it reaches itself.
    const groups = able.map((next) =>
      able.filter(({ metadata }) => verdictOn(next)?.unreached?.includes(metadata.name) !== true),
    );
    return groups.toSorted((left, right) => right.length - left.length)[0] ?? [];
  };
  const last = outdated.findLast((pod) => isEnough(standInsFor(pod).length, present.length));
  if (last === undefined) {
    const reasons = [...verdicts.values()].map(({ reason }) => reason).filter((reason) => reason !== '');
    const cause =
      reasons.length > 0 ? reasons.join('; ') : 'the followers do not reach each other; run fencepost health';
    return { wait: `waiting until enough members work: ${cause}` };
  }
  const standIns = standInsFor(last);
  const untested = standIns.filter((pod) => lacksNewEvidence(verdictOn(pod) ?? {}, waitedMs));
  if (isEnough(standIns.length - untested.length, present.length)) return { evict: last };
  const names = untested.map((pod) => pod.metadata.name).join(', ');
  return { wait: `waiting for a new test of the disks and links of ${names}`, awaitsEvidence: true };
}

/** A cluster of one or two never has a majority without one member, and must still be updated. */
function isEnough(standIns: number, members: number): boolean {
  return standIns === members - 1 || 2 * standIns > members;
}

/** Whether the pod passes its readiness probe, which only a voting member of a cluster does. */
export function isReady({ status }: Pod): boolean {
  return status.conditions.some((condition) => condition.type === 'Ready' && condition.status === 'True');
}
