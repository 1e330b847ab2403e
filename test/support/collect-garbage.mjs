/** Preloaded into a node: SIGUSR2 makes it collect its garbage and report the heap that is still in use. */
import process from 'node:process';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
process.on('SIGUSR2', () => {
  runInNewContext('gc()');
  process.stderr.write(`${JSON.stringify({ liveHeapBytes: getHeapStatistics().used_heap_size })}\n`);
});
