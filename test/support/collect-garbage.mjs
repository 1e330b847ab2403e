/** Preloaded into a node process. On SIGUSR2 it collects garbage and reports the size of the live heap. */
import process from 'node:process';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
process.on('SIGUSR2', () => {
  runInNewContext('gc()');
  process.stderr.write(`${JSON.stringify({ liveHeapBytes: getHeapStatistics().used_heap_size })}\n`);
});
