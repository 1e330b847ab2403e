import type { Applied } from '../../lease/types.js';

/** Counts the grants and ends that this node applies. The Prometheus counters count them only on the leader. */
export class ChangeCounts {
  granted = 0;
  released = 0;
  lost = 0;

  add({ granted, ended }: Applied): void {
    this.granted += granted.length;
    for (const { reason } of ended) {
      if (reason === 'expired' || reason === 'force_released') this.lost++;
      else this.released++;
    }
  }
}
