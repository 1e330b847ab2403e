import type { Client } from '../../client/client.js';
import type { TestCluster } from '../../testing/cluster.js';
import type { History } from './history.js';
import type { Timeline } from './timeline.js';
import type { Worker } from './worker.js';
import type { Workload } from './workload.js';

/** What the faults of a drill act on. */
export interface Stage {
  readonly cluster: TestCluster;
  readonly client: Client;
  readonly workers: readonly Worker[];
  readonly history: History;
  readonly workload: Workload;
  readonly timeline: Timeline;
}
