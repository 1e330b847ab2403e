import { expect } from 'vitest';
import { copyImage } from '../../../../src/testing/memory-image.js';
import type { MemoryCluster } from '../../../support/memory-cluster.js';
import { responseOf } from '../helpers.js';

/** Returns the alarms of a node, one on each line. */
export async function alarmsOf(cluster: MemoryCluster, node: string): Promise<string> {
  const answer = responseOf(await cluster.answered(cluster.call(node, { type: 'getStatus' })));
  return answer.type === 'getStatus' ? answer.alarms.join('\n') : expect.fail(answer.type);
}

/** Copies all disks. The returned function kills all nodes, puts the copies back, and starts the given nodes. */
export function copyDisks(cluster: MemoryCluster): (start?: readonly string[]) => void {
  const copies = [...cluster.nodes].map(([name, { disk }]) => ({ name, disk, image: copyImage(disk.image) }));
  return (start = [...cluster.nodes.keys()]) => {
    for (const { name, disk, image } of copies) {
      cluster.kill(name);
      disk.image = copyImage(image);
    }
    for (const name of start) cluster.start(name);
  };
}
