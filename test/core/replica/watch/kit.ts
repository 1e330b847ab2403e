/** Derives the expected watch events of an in-memory cluster from its log. */
import { type Revision, revisionAt } from '../../../../src/base/revision.js';
import { apply } from '../../../../src/core/lease/apply.js';
import { createState } from '../../../../src/core/lease/load.js';
import { queueOf } from '../../../../src/core/lease/lookup.js';
import { summaryOf } from '../../../../src/core/lease/state.js';
import { entriesBetween } from '../../../../src/core/raft/raft.js';
import { entryCodec } from '../../../../src/wire/record/command.js';
import type { Change } from '../../../../src/core/replica/watch/changes.js';
import type { ChangeRing } from '../../../../src/core/replica/watch/ring.js';
import type { MemoryCluster } from '../../../support/memory-cluster.js';

/** One line for each change under `prefix` in `node`'s applied log, from `from` on. The log must not be compacted. */
export function historyOf(cluster: MemoryCluster, node: string, prefix = '', from = 0): string[] {
  const { genesis } = cluster;
  const { context } = cluster.replica(node);
  const state = createState(
    { ...summaryOf(context.lease), forgotten: 0 as Revision, grantsFrozen: genesis.freezeMs > 0, skipped: 0 },
    genesis.numbering,
    revisionAt(genesis.numbering, 0),
    [],
  );
  const lines: string[] = [];
  for (const entry of entriesBetween(context.raft, 0, context.applied)) {
    const revision = revisionAt(genesis.numbering, entry.index, state.skipped);
    const command = entry.kind === 'command' ? entryCodec.decode(entry.payload) : undefined;
    const before = new Map([...state.queues].map(([name, queue]) => [name, queue.length]));
    const { ended, granted } = apply(state, { revision, term: entry.term }, command);
    if (revision < from) continue;
    const say = (domain: string, text: string): void => {
      if (domain.startsWith(prefix)) lines.push(`${revision} ${text}`);
    };
    for (const { lease, reason } of ended) say(lease.domain, `ended ${lease.domain} ${lease.token} ${reason}`);
    for (const lease of granted) say(lease.domain, `granted ${lease.domain} to ${lease.holder}`);
    for (const name of new Set([...before.keys(), ...state.queues.keys()])) {
      const now = queueOf(state, name).length;
      if (now !== (before.get(name) ?? 0)) say(name, `queue ${name} ${now}`);
    }
  }
  return lines;
}

/** Sums `sizeOf` over the changes that the ring holds. */
export function bufferedSize(ring: ChangeRing, sizeOf: (change: Change) => number): number {
  let total = 0;
  for (let position = ring.positionOf(ring.oldest); position < ring.end; position++)
    total += sizeOf(ring.changeAt(position));
  return total;
}
