/** The limits on the heap, and the share that open calls take. */
import type { NodeId } from '../../../base/ids.js';
import type { ReplicaOptions } from '../types.js';

/** The memory quota of one member. */
export interface MemoryQuota {
  readonly node: NodeId;
  readonly bytes: number;
}

/** The state of every member. */
export interface MemoryState {
  /** The smallest quota among the members. */
  quota: MemoryQuota;
  /** The heap that the open calls take, and the most that they may take, in bytes. */
  callFootprint: number;
  callLimitBytes: number;
  /** The total number of leases in large Renew calls, and of metadata pairs in large Acquire calls that are open. */
  readonly bulkElements: Record<'renew' | 'acquire', number>;
}

export function createState({ self, memoryQuotaBytes: bytes }: ReplicaOptions): MemoryState {
  return {
    quota: { node: self.node, bytes },
    callFootprint: 0,
    callLimitBytes: bytes,
    bulkElements: { renew: 0, acquire: 0 },
  };
}
