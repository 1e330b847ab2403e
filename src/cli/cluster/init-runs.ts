/** Finds the tasks of `fencepost deploy` whose folders have not reached every node. */
import { dirname, join } from 'node:path';
import type { TlsOptions } from '../../client/rpc/tls-files.js';
import { NO_RUN, RUNS_FILE, runsIn } from '../../server/config/init-runs.js';
import { readNow } from '../../server/config/polled-files.js';
import { answersOf, type ClusterStatus } from './survey.js';

/** Compares the nodes with each other, and with the directory of `deploy` if the caller's own folder is in it. */
export function initRunWarnings(status: ClusterStatus, { caFile }: TlsOptions = {}): string[] {
  const runOfNode = new Map(
    answersOf(status).flatMap(({ node, initRun }) => (initRun === undefined ? [] : [[node, initRun]])),
  );
  const [run = NO_RUN, ...others] = new Set(runOfNode.values());
  if (others.length > 0) {
    const each = [...runOfNode].map(([node, id]) => `${node} has ${id}`).sort();
    return [
      `the nodes have folders from different runs of fencepost deploy (${each.join(', ')}); run fencepost deploy sync, or after --print-steps finish the last steps in steps.log of its directory`,
    ];
  }
  if (run === NO_RUN || caFile === undefined) return [];

  const directory = dirname(dirname(caFile));
  const file = readNow({ name: RUNS_FILE, path: join(directory, RUNS_FILE) });
  const known = 'bytes' in file ? runsIn(file.bytes.toString()) : [];
  if (known.length === 0 || known.at(-1) === run) return [];
  return [
    known.includes(run)
      ? `no node has the latest run of fencepost deploy in ${directory}, so its change is not in effect; repeat that task, or after --print-steps follow the last steps in steps.log there`
      : `${directory} is out of date, because it lacks the run ${run} of fencepost deploy that the nodes have; see docs/operations/change.md#an-older-copy-of-the-directory`,
  ];
}
